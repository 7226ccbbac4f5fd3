import { expect, test } from 'vitest';
import { machineName } from '#base/shell/machine-name.ts';
import { checkCommands } from '#runs/machines/commands.ts';
import { PlanningBench } from '../../../support/runs/planning.ts';

const { signal } = new AbortController();

function open() {
  const bench = new PlanningBench({ 'a.txt': 'a' });
  return { context: { ...bench.context(), inform: () => undefined }, warnings: bench.warnings };
}

test('a `verify` that fails is a warning with its output and the name of the machine', async () => {
  const { context, warnings } = open();
  await checkCommands({ signal }, { setup: 'touch installed', verify: 'test -e installed && projectlint' }, context);
  expect(warnings).toEqual([expect.stringMatching(/projectlint: (command )?not found\nuntil `verify` passes on /)]);
  expect(warnings[0]).toContain(machineName());
});

test('a `setup` that fails keeps the machine from joining, even if it prints the heading of `verify`', async () => {
  const checked = checkCommands({ setup: 'echo "verify: true"; false', signal }, { verify: 'true' }, open().context);
  await expect(checked).rejects.toThrow('the token is still valid');
});

test('without `setup`, `verify` is not tried either', async () => {
  const { context, warnings } = open();
  await checkCommands({ setup: false, signal }, { setup: 'true', verify: 'false' }, context);
  expect(warnings).toEqual([]);
});
