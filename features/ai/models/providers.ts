/** The clients of the supported providers, by the name of their API. */
import type { LlmModel } from '../../../contracts/index.ts';
import type { Provider } from './provider.ts';

/** The SDKs take long to load, so each client is imported on first use. */
export const PROVIDERS: Readonly<Record<NonNullable<LlmModel['api']>, () => Promise<Provider>>> = {
  openai: () => import('./openai.ts'),
  anthropic: () => import('./anthropic.ts'),
  'open-inference': () => import('./open-inference.ts'),
};
