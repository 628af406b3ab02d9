import type { Input } from './skill-types.d.ts';

// A skill runs in a sandbox, with limited CPU and memory, and no files or network unless granted.
export default (cart: Input) => cart.reduce((sum, { price, count }) => sum + price * count, 0);
