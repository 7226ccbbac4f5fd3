import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeAgentFiles } from '../../security/trust/state-repository.ts';
import { allGone, eventually, openProject } from '../../support/process/harness.ts';

/** A user without a git identity, whose settings would reject every commit, in a directory with untrusted hooks. */
function openUser() {
  const project = openProject();
  const [home, temporary] = [join(project.folder, 'home'), join(project.folder, 'temporary files')];
  for (const directory of [home, temporary]) mkdirSync(directory);
  writeFileSync(join(home, 'pre-commit'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const settings = ['[commit]', 'gpgsign = true', '[core]', `hooksPath = ${home}`, '[init]', 'defaultBranch = trunk'];
  writeFileSync(join(home, '.gitconfig'), `${settings.join('\n')}\n`);
  writeAgentFiles({ repository: project.folder, trace: join(project.folder, 'hook-has-run') });
  Object.assign(project.env, { HOME: home, TMPDIR: temporary });
  const files = () => readdirSync(project.folder, { recursive: true }).sort();
  return { project, files, filesBefore: files() };
}

test('the demo survives a killed coordinator, a conflict and a rejection, and leaves nothing behind', async () => {
  const { files, filesBefore, project } = openUser();
  const { exitCode, stderr, stdout } = await project.run(['demo']);

  expect({ exitCode, stderr }, stdout).toEqual({ exitCode: 0, stderr: '' });
  expect(stdout).toContain('The agents are scripted');
  const [, killed, elected] =
    /killed +the coordinator (\S+), .*?elected +(\S+) is the new coordinator/s.exec(stdout) ?? [];
  expect(elected, stdout).toMatch(/^scripted-coder-\d$/);
  expect(elected).not.toBe(killed);
  expect(stdout).toMatch(/merged +discount .* conflict +tax .*src\/total\.js.* revised +tax .* merged +tax /s);
  expect(stdout).toMatch(/tried +discount +a second agent fixed a bug: an empty code.* merged +discount /s);
  expect(stdout.match(/s {2}tried /g)).toHaveLength(4);
  expect(stdout).toMatch(/ checked +a tester .* landed /s);
  expect(stdout).toMatch(/rejected +currency .* revised +currency .* merged +currency /s);
  expect(stdout.match(/^.*s {2}(hooks|warning) .*$/gm)).toEqual([
    expect.stringContaining('8 hooks of the agent file ran'),
  ]);
  expect(stdout).toContain('all 4 tasks are on main, where 10 tests pass');
  expect(stdout).toMatch(/^Report: 5 of 6 done, 1 needed no work$/m);
  const commitsOfItems = [...stdout.matchAll(/^ {2}\[done\] #(\d): .* \((\w+)\)$/gm)].map(
    ([, number, commit]) => `${number} ${new RegExp(`^${commit} (.+)$`, 'm').exec(stdout)?.[1]}`,
  );
  expect(commitsOfItems).toEqual([
    '1 Apply discount codes (ticket 1)',
    '2 Add sales tax to the total (ticket 2)',
    '3 Format amounts in other currencies (ticket 3)',
    '4 Print an itemized receipt (ticket 4)',
    '5 Document discounts, tax and currencies (ticket 5)',
  ]);
  expect(project.processes()).toEqual([]);
  expect(files()).toEqual(filesBefore);
});

test('an interrupted demo leaves nothing behind', async () => {
  const { files, filesBefore, project } = openUser();
  const demo = project.start(['demo']);
  await eventually('the coordinator to be killed', () => demo.stdout().includes('SIGKILL'));
  demo.signal('SIGINT');

  expect(await demo.ended).toMatchObject({ exitCode: 1, stderr: 'raft-manager: the demo was interrupted\n' });
  await allGone(project);
  expect(files()).toEqual(filesBefore);
});
