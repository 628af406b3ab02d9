/** `skein doctor`: checks the layers that a node depends on, from the bottom up. */
export type { CheckReport, Layer, Verdict } from './check.ts';
export { type Diagnosis, type DoctorOptions, runDoctor } from './run-doctor.ts';
