import { PREVIOUS_RELEASE } from '../../compatibility/recording.ts';
import { testReleases } from './release-stories.ts';

testReleases(PREVIOUS_RELEASE);
