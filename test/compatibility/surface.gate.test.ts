import { PREVIOUS_RELEASE } from './recording.ts';
import { testSurfaces } from './surface-checks.ts';

testSurfaces(PREVIOUS_RELEASE);
