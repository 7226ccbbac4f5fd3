import { posix } from 'node:path';

/** The relative path `directory` and the directories above it, nearest first. */
export function upwardsFrom(directory: string): readonly string[] {
  return directory === '.' ? ['.'] : [directory, ...upwardsFrom(posix.dirname(directory))];
}
