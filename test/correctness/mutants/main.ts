import { MUTANTS } from './list.ts';
import { createPlanter } from './planter.ts';

/** What a parent process asks for: to run `file` with a mutant, or without one. */
export interface Order {
  readonly file: string;
  readonly mutant: string | undefined;
}

// The parent may have been killed.
process.once('disconnect', () => process.exit());

const planter = await createPlanter();
process.on('message', async ({ file, mutant }: Order) => {
  const verdict = await planter.run(
    file,
    MUTANTS.find(({ id }) => id === mutant),
  );
  process.send?.(verdict);
});
