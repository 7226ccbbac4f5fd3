import { MUTANTS } from './list.ts';
import { createPlanter, type Target } from './planter.ts';

/** What a parent process asks for: to run tests with a mutant, or without one. */
export interface Order extends Target {
  readonly mutant: string | undefined;
}

// The parent may have been killed.
process.once('disconnect', () => process.exit());

const planter = await createPlanter();
process.on('message', async ({ mutant, ...target }: Order) => {
  const verdict = await planter.run(
    target,
    MUTANTS.find(({ id }) => id === mutant),
  );
  process.send?.(verdict);
});
