import { OLDER_RELEASES } from '../../compatibility/recording.ts';
import { testReleases } from './release-stories.ts';

testReleases(OLDER_RELEASES);
