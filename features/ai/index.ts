/** AI: language models for the `llm` capability, tenants' model quotas, and agent memory. */

import type { FeatureModule } from '../../runtime/index.ts';
import type { TokenUse } from '../../sandbox/index.ts';
import { METRICS, type Metrics } from '../../telemetry/index.ts';
import { fakeMemory } from './memory/fake-memory.ts';
import { openNodeMemories, withOffline } from './memory/node-memories.ts';
import { openTextWork } from './memory/text-work.ts';
import { ModelService } from './models/model-service.ts';
import { spentOn, withTenantQuotas } from './tenant-quotas.ts';

export const feature: FeatureModule = {
  openFakeMemory: fakeMemory,
  attach: ({ node, options, ports, values, metrics, cluster, tenants, secrets }) => {
    const { llm = {}, memory } = options.effects ?? {};
    const { clock, timers, http } = ports;
    const texts = openTextWork();
    const onUse = tokenCounter(metrics?.meter);
    const service = new ModelService({ http, secrets, clock, models: llm, onUse });
    const limited = withTenantQuotas(service, { tenants, values, clock, timers });
    const models = withOffline(limited, texts, llm);
    const { memories, begin, close } = openNodeMemories({
      cluster,
      options,
      ports,
      log: node.system.log,
      models,
      texts,
      embeddings: memory?.embeddings,
    });
    return {
      hooks: { models, memories, modelSpend: (day) => spentOn(day, values) },
      start: begin,
      stop: close,
    };
  },
};

function tokenCounter(meter: Metrics['meter'] | undefined): (use: TokenUse) => void {
  const tokens = meter?.createCounter('skein_llm_tokens_total', {
    description: METRICS.skein_llm_tokens_total.help,
  });
  return ({ model, inputTokens, outputTokens }) => {
    tokens?.add(inputTokens, { model, direction: 'input' });
    tokens?.add(outputTokens, { model, direction: 'output' });
  };
}
