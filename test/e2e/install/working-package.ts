import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Project, ROOT } from '../../support/process/harness.ts';
import { expectBoard, outputOf } from './installation.ts';

const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));

/** Uses the executable, the library and the board of the package that is installed in `project`. */
export async function expectWorkingPackage(project: Project): Promise<void> {
  const executable = join(project.folder, 'node_modules/.bin/raft-manager');
  const installed = join(project.folder, 'node_modules/raft-manager');
  const run = (...args: readonly string[]) => outputOf(project, [executable, ...args]);
  expect(existsSync(join(installed, 'dist/bin/cache'))).toBe(false);
  expect(await run('--version')).toBe(`${version}\n`);
  expect(existsSync(join(installed, 'dist/bin/cache'))).toBe(true);
  expect(await run('--help')).toContain('Usage: raft-manager');
  await run('agents', 'lint', join(installed, 'agents'));

  project.write('library.mjs', 'import { createSwarm } from "raft-manager"; console.log(typeof createSwarm);');
  expect(await outputOf(project, [process.execPath, 'library.mjs'])).toBe('function\n');
  expect(existsSync(join(installed, 'dist/index.d.ts'))).toBe(true);
  // Node checks the imports of every lazily loaded file of the library, which no single call reaches.
  project.write(
    'chunks.mjs',
    `import { readdirSync } from 'node:fs';
     const bin = '${installed}/dist/bin/';
     for (const name of readdirSync(bin)) if (name.endsWith('.mjs')) await import(bin + name);`,
  );
  await outputOf(project, [process.execPath, 'chunks.mjs']);

  project.write('tasks.yaml', 'tasks: [{ id: hello, run: echo hello from the package }]');
  const { tasks } = JSON.parse(await run('run', 'tasks.yaml', '--agents', '1', '--json'));
  expect(tasks).toMatchObject([{ state: 'completed', output: expect.stringContaining('hello from the package') }]);

  project.write(
    'plan.mjs',
    `import { runPlan } from 'raft-manager';
     const run = await runPlan('tasks.yaml', { agents: 1, detach: true });
     console.log((await run.result()).tasks[0].output.trim());`,
  );
  expect(await outputOf(project, [process.execPath, 'plan.mjs'])).toBe('hello from the package\n');

  await run('up', '--agents', '1');
  await expectBoard(project, executable);
  await run('down');
}
