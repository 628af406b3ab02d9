/**
 * The optional features, in the order in which a node starts them. It stops them in reverse.
 * This is the only file that refers to `features/`, and it loads a module only when it is needed.
 */

export interface Feature {
  readonly name: string;
}

export const FEATURES: readonly Feature[] = [
  {
    name: 'blob-store',
  },
  {
    name: 'cohorts',
  },
  {
    name: 'ai',
  },
  {
    name: 'receipts',
  },
  {
    name: 'accounts',
  },
  {
    name: 'federation',
  },
  {
    name: 'releases',
  },
];
