import { OLDER_RELEASES } from './recording.ts';
import { testSurfaces } from './surface-checks.ts';

testSurfaces(OLDER_RELEASES);
