/** The entry point of a sweep's worker thread. Each call runs one seed. */
export { runSeed as default } from './sweep.ts';
