import { describe } from 'vitest';
import { testRandomSeeds } from './random-seeds.ts';

const REQUIRED_EVENTS = [
  'deaths',
  'flap',
  'members joined',
  'changes steered',
  'dead voters replaced',
  'leadership placed',
  'partition',
  'one-way',
  'crash',
  'pause',
  'stuck-disk',
];

describe('the quorum manager while machines fail, join, flap and are cut off', () => {
  testRandomSeeds(60, REQUIRED_EVENTS, { steered: true });
});
