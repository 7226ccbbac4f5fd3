import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { swarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import type { Plan, QuorumStatus } from '#siblings/quorum-manager/requests.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { type Command, eventually, kill, openProject, type Project, ROOT } from '../../support/process/harness.ts';
import { bringUp } from '../../support/process/submissions.ts';
import { coordinatorOf, standingFolder } from '../../support/process/swarm-view.ts';

async function json<T>(project: Project, ...args: string[]): Promise<T> {
  const { exitCode, stdout, stderr } = await project.run([...args, '--json', '--timeout', '60s']);
  expect({ args, exitCode, stderr }).toEqual({ args, exitCode: 0, stderr: '' });
  return JSON.parse(stdout) as T;
}

const quorum = (project: Project): Promise<QuorumStatus> => json(project, 'quorum', 'status');

/**
 * Waits until `quorum ARGS` succeeds with `text` in its output. On a busy machine a healthy voter can miss some heartbeats,
 * and until it responds again the quorum manager changes nothing.
 */
function untilPrinted(project: Project, args: readonly string[], text: string): Promise<string> {
  return eventually(`"quorum ${args.join(' ')}" to print "${text}"`, async () => {
    const { exitCode, stdout } = await project.run(['quorum', ...args]);
    return exitCode === 0 && stdout.includes(text) ? stdout : undefined;
  });
}

/** A process of its own, which no supervisor brings back; as soon as it is a member. */
async function enter(project: Project, name: string, ...more: string[]): Promise<{ id: string; command: Command }> {
  const file = join(ROOT, 'agents/raft-manager.md');
  const command = project.start(['agent', file, '--name', name, '--json', ...more]);
  const id = await eventually(`${name} to be a member`, async () => {
    const { members } = await quorum(project);
    return members.find((one) => one.id.startsWith(`${name}.`))?.id;
  });
  return { id, command };
}

/** Three voters, of which one is a process without a supervisor. */
async function withMortalVoter(project: Project) {
  await bringUp(project, 3);
  await coordinatorOf(standingFolder(project));
  const mortal = await enter(project, 'mortal', '--domain', 'rack-1');
  // In the same rack: only when the other one is gone is there anything to be gained by its vote.
  const spare = await enter(project, 'spare', '--domain', 'rack-1');
  const { leader, voters } = await quorum(project);
  const former = voters.find((id) => id !== leader) ?? '';
  await json(project, 'members', 'replace', former, mortal.id);
  return { mortal, spare };
}

test('a voter that is killed for good is replaced by itself, once that is switched on', async () => {
  const project = openProject();
  const { mortal, spare } = await withMortalVoter(project);
  const before: QuorumStatus = JSON.parse(await untilPrinted(project, ['status', '--json'], '"survives":1'));
  expect(before).toMatchObject({ quorum: 2, survives: 1, policy: { auto: false } });
  expect(before.members.find(({ id }) => id === mortal.id)).toMatchObject({ domain: 'rack-1', voter: true });
  await json(
    project,
    'quorum',
    'auto',
    'on',
    '--voters',
    '3',
    '--survive',
    '1',
    '--cool-down',
    '500ms',
    '--replace-after',
    '2s',
    '--stable',
    '500ms',
  );

  kill(mortal.command.pid, 'SIGKILL');
  const after = await eventually('the dead voter to be replaced', async () => {
    const status = await quorum(project);
    // It is told of after it was done.
    return status.adjustments.length > 0 && status.survives === 1 ? status : undefined;
  });
  expect(after.voters).toContain(spare.id);
  expect(after.voters).toHaveLength(3);
  expect(after.learners).toContain(mortal.id);
  const why = `${spare.id} replaces ${mortal.id} as a voter`;
  expect(after.adjustments).toContainEqual(expect.objectContaining({ by: 'auto', why, outcome: 'done' }));
  expect(await project.run(['task', 'add', 'still-at-work', '--run', 'true'])).toMatchObject({ exitCode: 0 });
  expect((await project.run(['quorum', 'auto', 'status'])).stdout).toMatch(/^auto on: 3 voters.*\n.* auto by /);
});

test('a plan is looked at, kept in a file, and carried out; a plan whose time is over is refused', async () => {
  const project = openProject();
  const { mortal, spare } = await withMortalVoter(project);
  expect(await untilPrinted(project, ['status'], '1 more failure')).toMatch(
    /MEMBER +TYPE +LINK[\s\S]*quorum is 2 of 3 voters; tolerates 1 more failure[\s\S]*Votes are never weighted/,
  );
  kill(mortal.command.pid, 'SIGKILL');
  const plan = await eventually('a plan without the dead voter', async () => {
    const made = await json<Plan>(project, 'quorum', 'plan', '--strategy', 'fault-tolerance');
    // While a live member misses heartbeats, the plan takes it for a second failure.
    const { before, after } = made.expectedImpact.survives;
    return before === 0 && after === 1 && !made.recommendedVoters.some((id) => id === mortal.id) && made;
  });
  expect(plan).toMatchObject({
    strategy: 'fault-tolerance',
    expectedImpact: { survives: { before: 0, after: 1 } },
    steps: [
      {
        changes: [
          { type: 'add-voter', id: spare.id },
          { type: 'add-learner', id: mortal.id },
        ],
      },
    ],
  });
  const file = project.write('plan.json', JSON.stringify(plan));
  await untilPrinted(project, ['plan'], `promote ${spare.id}, demote ${mortal.id}`);
  await untilPrinted(project, ['apply', file], '1 step applied');
  expect([...(await quorum(project)).voters].sort()).toEqual([...plan.recommendedVoters].sort());

  expect((await project.run(['quorum', 'apply', file])).stdout).toContain('nothing to do');
  // The wish is told again with the command that carries it out: without it another plan would be made.
  await untilPrinted(project, ['plan', '--voters', '1'], 'to apply it, run: raft-manager quorum apply --voters 1');
  await untilPrinted(project, ['apply', '--voters', '1', '--survive', '0'], 'applied');
  const { leader, voters } = await quorum(project);
  expect(voters).toEqual([leader]);
  expect(await project.run(['quorum', 'apply', file])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/expects voters .*Create a new plan \[STALE_VERSION\]/s),
  });
});

describe('quorum refuses', () => {
  test('what cannot be, with the place of it', async () => {
    const project = openProject();
    expect(await project.run(['up', '--agents', '1'])).toMatchObject({ exitCode: 0 });
    const refusal = async (...args: string[]): Promise<string> => {
      const { exitCode, stderr } = await project.run(['quorum', ...args]);
      expect({ args, exitCode }).toEqual({ args, exitCode: 2 });
      return stderr;
    };
    expect(await refusal('plan', '--strategy', 'luck')).toContain('Allowed choices are network');
    expect(await refusal('weight', 'raft-manager-1', '2.5')).toContain(
      'invalid weight 2.5: expected a number from 0.1 to 2',
    );
    expect(await refusal('weight', 'raft-manager-1', 'much')).toContain('expected a number');
    expect(await refusal('weight', 'unknown', '1')).toContain('unknown member unknown; members: raft-manager-1');
    expect(await refusal('domain', 'raft-manager-1', 'a b')).toMatch(
      /invalid failure domain "a b": expected 1 to 128 letters, /,
    );
    expect(await refusal('auto', 'on', '--voters', '4')).toContain('expected 1, 3, 5 or 7');
    expect(await refusal('auto', 'status', '--voters', '3')).toContain('is read-only');
    expect(await refusal('apply', project.write('a.json', '{\n  "steps": [,]\n}'))).toMatch(
      /a\.json:2:13: invalid plan/,
    );
    const plan = await project.run(['quorum', 'plan', '--json']);
    expect(await refusal('apply', project.write('plan.json', plan.stdout), '--voters', '3')).toMatch(
      /with the saved plan .*plan\.json; omit the options or the file/,
    );
    expect(await refusal('apply', project.write('b.json', '{\n  "steps": 3\n}'))).toMatch(
      /b\.json:\d+:\d+: invalid plan/,
    );
  });

  test('without a swarm, or a majority of its voters: exit code 3', async () => {
    expect(await openProject().run(['quorum', 'status'])).toMatchObject({ exitCode: 3, stdout: '' });
    const project = openProject();
    await project.run(['up', '--agents', '3']);
    const folder = swarmFolder(join(project.state, 'swarm'));
    const { id } = await coordinatorOf(folder);
    const others = loadRoster(folder).nodes.filter((node) => node.id !== id);
    const pids = others.map((node) => findEndpoint(folder, node.id as NodeId)?.pid ?? 0);
    for (const pid of pids) kill(pid, 'SIGSTOP');
    const late = await project.run(['quorum', 'plan', '--timeout', '2s']);
    for (const pid of pids) kill(pid, 'SIGCONT');
    expect(late).toMatchObject({ exitCode: 3, stdout: '' });
  });
});
