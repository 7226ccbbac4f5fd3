import type { Chance } from '../../../support/simulation/chance.ts';
import { CrashedDisk, type Image } from './crashed-disk.ts';
import type { Tape } from './tape.ts';

/** Images of one crash: no pending step, all, each alone, each missing, and so many chosen at random. */
const PICKED = 3;
const ALL_BELOW = 4;
const ALONE = 6;
/** The subsets of `pending` steps to try as the surviving ones. */
function* survivals(pending: number, chance: Chance): Generator<(number: number) => boolean> {
  if (pending < ALL_BELOW) {
    for (let mask = 0; mask < 2 ** pending; mask += 1) yield (number) => (mask & (1 << number)) !== 0;
    return;
  }
  yield () => false;
  yield () => true;
  for (let count = 0; count < Math.min(pending, ALONE); count += 1) {
    const one = pending <= ALONE ? count : chance.integer(0, pending - 1);
    yield (number) => number === one;
    yield (number) => number !== one;
  }
  for (let count = 0; count < PICKED; count += 1) {
    const stays = Array.from({ length: pending }, () => chance.happens(0.5));
    yield (number) => stays[number] ?? false;
  }
  const cut = chance.integer(0, pending);
  yield (number) => number < cut;
}

/** All disk images that a crash may leave during a recording that started from `start`. */
export function* imagesOf(
  tape: Tape,
  chance: Chance,
  start: Image = new Map(),
): Generator<{ readonly image: Image; readonly taken: number }> {
  const disk = new CrashedDisk(start);
  for (let taken = 0; taken <= tape.steps.length; taken += 1) {
    for (const survives of survivals(disk.pending, chance)) yield { image: disk.image(survives), taken };
    const step = tape.steps[taken];
    if (step !== undefined) disk.take(step);
  }
}
