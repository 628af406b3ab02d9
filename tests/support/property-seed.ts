/**
 * Property tests draw the same cases in every run. A test that needs different ones sets its own
 * seed.
 */
import * as fc from 'fast-check';

fc.configureGlobal({ seed: 20_260_101 });
