import { expect, test } from 'vitest';
import { externalError } from '#base/errors/errors.ts';
import { untilOthersMayTry } from '#work/attempt/delivery/outages.ts';

test.each([
  { why: 'gives way to another machine', mayTakeOver: true, waits: 11 },
  { why: 'waits on the last machine', mayTakeOver: false, waits: 20 },
])('a first setup that meets an outage $why', ({ mayTakeOver, waits }) => {
  const machines = { mayTakeOver: () => mayTakeOver, isBaseFailing: () => false, awaitedFor: () => undefined };
  const outageOf = untilOthersMayTry({ machines });
  const outages = Array.from({ length: 20 }, () => outageOf(externalError('unavailable', 'no registry')));
  expect(outages.filter(Boolean)).toHaveLength(waits);
});
