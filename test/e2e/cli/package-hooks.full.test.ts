import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { TaskJson } from '#domain/task/task.ts';
import { MAIN, openProject, ROOT } from '../../support/process/harness.ts';

/** A PATH on which `raft-manager` is to be found, as an installation leaves it. */
function pathWithCommand(): string {
  const bin = mkdtempSync(join(tmpdir(), 'raft-manager-bin-'));
  onTestFinished(() => rmSync(bin, { recursive: true, force: true }));
  symlinkSync(MAIN, join(bin, 'raft-manager'));
  return `${bin}:${process.env.PATH}`;
}

describe("the hooks of this package's agents", () => {
  test("say nothing while there is a quorum, also on a learner, whose task asks the project's swarm", async () => {
    const project = openProject({ PATH: pathWithCommand() });
    expect(await project.run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
    const file = project.write('tasks.yaml', 'tasks: [{id: roses, run: raft-manager status --brief}]');
    const { exitCode, stdout, stderr } = await project.run(['run', file, '--agents', '1', '--json']);
    expect(exitCode, stderr).toBe(0);
    const [task] = JSON.parse(stdout).tasks as TaskJson[];
    expect(task).toMatchObject({
      output: expect.stringMatching(/^quorum: coordinator .*, 1 of 1 voters up\n$/),
      hooks: [{ hook: 'pre', outcome: 'succeeded', stdout: '', stderr: '' }],
    });
  });

  test('refuse to begin without a quorum', async () => {
    const project = openProject({ PATH: pathWithCommand() });
    const agent = join(ROOT, 'agents/quorum-manager.md');
    const { exitCode, stdout, stderr } = await project.run(['hooks', 'run', agent, 'pre', '--task', 'remove n3']);
    expect({ exitCode, stderr }).toEqual({
      exitCode: 1,
      stderr: 'raft-manager: pre hook failed: exit code 1\n',
    });
    expect(stdout).toMatch(/^raft-manager: no swarm is running/);
    expect(stdout).toMatch(/cannot start the task without a quorum\n$/);
  });
});
