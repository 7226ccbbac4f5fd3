import { testGuides } from '../../support/guides/reader.ts';

testGuides('gate');
