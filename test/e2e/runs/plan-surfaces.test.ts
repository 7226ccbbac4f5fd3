/** A plan gets the same checks from every surface. */
import { expect, test } from 'vitest';
import { openSurfaces, SURFACES } from '../../support/runs/plan-surfaces.ts';

test.each(SURFACES)('%s adds the check of CI that passes on the base', async (surface) => {
  const { outcome, surfaces } = openSurfaces({ tests: 'true' });
  expect(await surfaces[surface]()).toContain("using --verify 'npm test && npm run lint");
  expect((await outcome()).tasks).toMatchObject([
    { state: 'completed', evidence: { verification: { command: 'npm test && npm run lint' } } },
  ]);
});
