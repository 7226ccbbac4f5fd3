import { cpSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { unpack } from 'msgpackr';
import type { Answers, BlackboardJson, ReadingJson, Swarm, TaskCommand } from '#index.ts';
import { commandKinds } from './command-kinds.ts';
import {
  claimTask,
  eventually,
  type HashFact,
  hashOf,
  leaseOn,
  placeIn,
  settled,
  stateOf,
  taskOf,
  tasksOf,
  UNREACHABLE,
  USAGE,
  WEEK_MS,
  withSwarm,
} from './driver.ts';
import { outliveEverybody } from './lasting-authority.ts';
import { useLevel5 } from './level-5.ts';
import { useLevel6 } from './level-6.ts';
import { useLevel7 } from './level-7.ts';
import { useLevel8 } from './level-8.ts';
import { useLevel9 } from './level-9.ts';
import { useLevel10 } from './level-10.ts';
import { useLevel11 } from './level-11.ts';
import { useLevel12 } from './level-12.ts';
import { useLevel13 } from './level-13.ts';
import { useLevel14 } from './level-14.ts';
import type { Release } from './release.ts';

export interface BusySwarmFacts {
  /** The kinds of command that the release knows; the log contains each of them. */
  readonly commandKinds: readonly string[];
  /** Hashes while the log still started at its first entry: for `whole-log`. */
  readonly hashes: readonly HashFact[];
  /** Hashes at the end. */
  readonly last: HashFact;
  readonly overview: Answers['overview'];
  readonly tasks: readonly Answers['task'][];
  /** Absent before log level 7. */
  readonly runs?: Answers['runs'];
  readonly reservations: Answers['reservations'];
  readonly members: Answers['members'];
  readonly records: Readonly<Record<string, Answers['records']>>;
  readonly documents: readonly Pick<ReadingJson, 'path' | 'type' | 'value'>[];
  readonly blackboard: Pick<BlackboardJson, 'notes' | 'progress'>;
  /** Names of the blobs. */
  readonly blobs: readonly string[];
  readonly voters: readonly string[];
}

const NAMESPACES = ['quorum', 'security', 'audit', 'crdt', 'notes'] as const;
const AGENT = `---
name: builder
description: Builds things
capabilities: [leader_election, building]
---
Build.
`;
/** Kind of the request that stores a blob: docs/internals/wire.md. */
const STORE_BLOB = 5;

/** Runs three nodes with certificates through every kind of command, restarts and a lost disk. */
export async function recordBusySwarm(release: Release, folder: string): Promise<BusySwarmFacts> {
  const state = join(folder, 'state');
  const agent = join(folder, 'builder.md');
  writeFileSync(agent, AGENT);
  const run = (args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<string> =>
    release.run(args, placeIn(folder, environment));
  const json = async <T>(args: readonly string[]): Promise<T> => JSON.parse(await run([...args, '--json'])) as T;
  const hashes: HashFact[] = [];

  // Certificates of one day: later tests must renew them, as a swarm that was down for long must.
  await run(['security', 'init', '--certificate-days', '1']);
  await outliveEverybody(join(state, 'security'));
  await run(['up', '--agent-file', agent]);
  await withSwarm(release, state, async (swarm) => {
    await work(swarm);
    hashes.push(await hashOf(swarm));
    await useLevel5(swarm);
    hashes.push(await hashOf(swarm));
    await useLevel6(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel7(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel8(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel9(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel10(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel11(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel12(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel13(swarm, state);
    hashes.push(await hashOf(swarm));
    await useLevel14(swarm, state);
    hashes.push(await hashOf(swarm));
    await share(release, swarm);
    hashes.push(await hashOf(swarm));
  });
  await run(['security', 'token']);
  await run(['security', 'client', 'ci', '--role', 'work', '--life', 'off']);
  await run(['security', 'client', 'former', '--life', 'off']);
  await run(['security', 'revoke', 'client/former', '--why', 'left']);
  await run(['snapshot']);
  await run(['down']);

  // A node that lost its disk joins as a new member, catches up, and becomes a voter again.
  rmSync(join(state, 'swarm/nodes/builder-3'), { recursive: true });
  await run(['up']);
  const votersNow = async (): Promise<readonly string[]> => {
    const { nodes } = await json<{ nodes: { id: string; voter: boolean }[] }>(['status']);
    return nodes.filter(({ voter }) => voter).map(({ id }) => id);
  };
  const voters = await eventually('three voters', async () => {
    const ids = await votersNow();
    return ids.length === 3 && ids.every((id) => id !== 'builder-3') && ids;
  });
  const [newest = ''] = voters.filter((id) => id.startsWith('builder-3.'));
  await run(['members', 'demote', newest]);
  await run(['members', 'promote', newest]);
  await run(['quorum', 'weight', newest, '0.5']);
  await run(['quorum', 'domain', newest, 'rack-2']);
  await run(['quorum', 'auto', 'on', '--voters', '3']);
  await run(['quorum', 'auto', 'off']);
  await run(['verify', '--full']);
  await withSwarm(release, state, async (swarm) => {
    await swarm.execute({ kind: 'note', ...(await leaseOn(swarm, 'held')), text: 'after the restart' });
    hashes.push(await hashOf(swarm));
  });
  await run(['down']);
  copyLog(join(state, 'swarm/nodes/builder-1/wal'), join(folder, 'whole-log'));

  // From here on snapshots compact the log, so that logs start in the middle.
  await run(['up'], { RECORDED_TAIL: '20' });
  await run(['snapshot']);
  const facts = await withSwarm(release, state, async (swarm) => {
    await swarm.execute({ kind: 'resume' });
    for (let count = 1; count <= 40; count += 1) {
      await swarm.execute(taskOf(`late-${count}`, { run: `echo ${count}`, env: { TEXT: `${count} `.repeat(300) } }));
    }
    await settled(
      swarm,
      Array.from({ length: 40 }, (_, at) => `late-${at + 1}`),
    );
    await run(['snapshot']);
    await swarm.execute(taskOf('long', { run: 'exec sleep 600' }));
    await eventually('a task to run', async () => (await stateOf(swarm, 'long')) === 'running');
    await swarm.execute({ kind: 'pause', reason: 'recorded' });
    for (const memberId of [...voters, 'builder-3'])
      await swarm.execute({ kind: 'announce', memberId, url: UNREACHABLE });
    await swarm.execute({ kind: 'retire', memberId: 'builder-3' });
    await run(['snapshot']);
    await run(['backup', join(folder, 'swarm.backup')]);
    return factsOf(release, swarm);
  });
  await run(['down']);
  return {
    commandKinds: commandKinds(release.folder),
    hashes,
    voters: [...voters].sort(),
    blobs: readdirSync(join(state, 'swarm/nodes/builder-1/blobs')),
    ...facts,
  };
}

/** Copies a log without its snapshots, so that it is read from its first entry. */
export function copyLog(wal: string, to: string): void {
  cpSync(wal, to, { recursive: true, filter: (path) => !path.endsWith('.snapshot') });
}

/** Creates tasks with every outcome, and open ones in every state. */
async function work(swarm: Swarm): Promise<void> {
  const capabilities = ['writing'];
  const submit = (id: string, more: object = {}): Promise<unknown> => swarm.execute(taskOf(id, more));
  const claim = (taskId: string) => claimTask(swarm, taskId);
  const result = { output: 'said', hooks: [] };

  await swarm.execute({
    kind: 'configure',
    attempts: 2,
    maxActive: 50,
    leaseMs: 600_000,
    maxTokens: 10 ** 9,
  });
  await submit('built', { run: 'echo built', env: { LANG: 'C' }, priority: 'high', timeoutMs: 60_000 });
  await submit('tested', { run: 'echo tested', dependsOn: ['built'] });
  await submit('flaky', { run: 'echo out; echo err >&2; exit 1', retries: 1 });
  await submit('blocked', { run: 'true', dependsOn: ['flaky'] });
  await submit('gated', { run: 'echo went through', gate: 'ci' });
  await submit('waits-for-gate', { run: 'true', gate: 'a person' });
  await swarm.execute({ kind: 'approve', taskId: 'gated', by: 'ci' });
  await submit('waits-for-ability', { run: 'true', requires: ['flying'] });
  await settled(swarm, ['built', 'tested', 'flaky', 'blocked', 'gated']);

  for (const id of ['written', 'hopeless', 'odd', 'costly', 'slow', 'handed-back', 'again', 'held', 'unwanted'])
    await submit(id, {
      prompt: `write ${id}`,
      requires: capabilities,
      model: 'opus',
      maxTurns: 9,
      maxTokens: 2_000,
    });
  const written = await claim('written');
  await swarm.execute({ kind: 'progress', ...written, text: 'half of it' });
  await swarm.execute({ kind: 'save-turn', ...written, turn: 1, usage: USAGE, state: Buffer.from('so far') });
  await swarm.execute({ kind: 'renew', tasks: [written], reservations: [] });
  const hook = {
    hook: 'pre',
    outcome: 'succeeded',
    exitCode: 0,
    durationMs: 12,
    stdout: 'ready',
    stderr: '',
  } as const;
  await swarm.execute({
    kind: 'complete',
    ...written,
    exitCode: 0,
    output: 'a poem',
    hooks: [hook],
    usage: USAGE,
  });
  await swarm.execute({
    kind: 'fail',
    ...(await claim('hopeless')),
    ...result,
    reason: 'cannot be',
    next: 'final',
  });
  await swarm.execute({
    kind: 'fail',
    ...(await claim('odd')),
    ...result,
    reason: 'odd',
    next: 'park',
    code: 'ODD',
  });
  const spent = { ...USAGE, inputTokens: 3_000 };
  await swarm.execute({ kind: 'save-turn', ...(await claim('costly')), turn: 1, usage: spent });
  await claimTask(swarm, 'slow', { leaseMs: 100 });
  await swarm.execute({ kind: 'release', ...(await claim('handed-back')), reason: 'no time', usage: USAGE });
  await swarm.execute({ kind: 'fail', ...(await claim('again')), ...result, reason: 'no', next: 'final' });
  await swarm.execute({ kind: 'retry', taskId: 'again' });
  await swarm.execute({ kind: 'cancel', taskId: 'unwanted', reason: 'nobody needs it' });
  const held = await claim('held');
  await swarm.execute({ kind: 'note', ...held, text: 'begun' });
  const blob = unpack(await swarm.ask(STORE_BLOB, Buffer.from('what a model said\n'.repeat(2_000)))) as Blob;
  await swarm.execute({ kind: 'save-turn', ...held, turn: 1, usage: USAGE, blob });

  const reserve = { kind: 'reserve', holder: 'writer', mode: 'exclusive' } as const;
  await swarm.execute({ ...reserve, reservationId: 'docs', paths: ['docs/**'], leaseMs: WEEK_MS });
  await swarm.execute({
    ...reserve,
    reservationId: 'poem',
    paths: ['poem.md'],
    task: held,
    leaseMs: WEEK_MS,
  });
  await swarm.execute({
    ...reserve,
    reservationId: 'read',
    paths: ['src/*'],
    mode: 'shared',
    leaseMs: WEEK_MS,
  });
  const merge = await swarm.execute({ ...reserve, reservationId: 'merge', paths: ['merge'] });
  await swarm.execute({ kind: 'release-reservation', reservationId: 'merge', fence: merge.fence });
  await swarm.execute({ ...reserve, reservationId: 'short', paths: ['tmp/*'], leaseMs: 100 });

  const { memberId } = await swarm.execute({ kind: 'enrol', name: 'visitor' });
  await swarm.execute({ kind: 'announce', memberId, url: UNREACHABLE });
  await swarm.execute({ kind: 'retire', memberId });
  await swarm.execute({
    kind: 'record',
    writes: [{ namespace: 'notes', key: 'colour', value: '"blue"', expect: 0 }],
  });
  await swarm.execute({ kind: 'session-open', sessionId: 'silent' });
  const lastIndex = await indexOf(
    swarm,
    ({ kind, ...rest }) => kind === 'session-open' && 'sessionId' in rest && rest.sessionId === 'silent',
  );
  await swarm.execute({ kind: 'session-expire', sessionId: 'silent', lastIndex });
  await swarm.execute({ kind: 'checkpoint', full: false });
  await swarm.execute({ kind: 'pause', reason: 'lunch' });
  await swarm.execute({ kind: 'resume' });
  for (const kind of ['expire', 'expire-reservation']) await indexOf(swarm, (command) => command.kind === kind);
  // Enough data for several segments.
  for (let count = 1; count <= 30; count += 1)
    await submit(`filler-${count}`, { run: 'true', env: { TEXT: `line ${count}\n`.repeat(200) } });
  await settled(
    swarm,
    Array.from({ length: 30 }, (_, at) => `filler-${at + 1}`),
  );
}

interface Blob {
  readonly sha256: string;
  readonly bytes: number;
}

/** Creates documents of every type, some of them with values in the log. */
async function share({ api }: Release, swarm: Swarm): Promise<void> {
  const documents = api.crdt(swarm);
  await documents.increment('deploys', 3, { strong: true });
  await documents.create('visits', 'g-counter');
  await documents.increment('visits', 2);
  await documents.set('owner', { name: 'writer' });
  await documents.add('questions', 'why?');
  await documents.add('questions', 'how?');
  await documents.remove('questions', 'how?');
  await documents.insert('steps', ['plan', 'build', 3]);
  await documents.insert('poem', 'Roses are red');
  await documents.insert('poem', '\nViolets ', { at: 13 });
  await documents.add('board/topics', 'storage');
  await documents.increment('board/votes', -2);
  await documents.set('board/inner/deep', [1, null, true]);
  await documents.checkpoint('board');
  await documents.note('the tests are green', 'writer');
  await documents.progress('3 of 5', 'writer');
  await documents.increment('deploys', 1, { strong: true });
}

type Looked = Omit<BusySwarmFacts, 'commandKinds' | 'hashes' | 'voters' | 'blobs'>;

async function factsOf({ api }: Release, swarm: Swarm): Promise<Looked> {
  const documents = api.crdt(swarm);
  const records = NAMESPACES.map(async (namespace) => [namespace, await swarm.query({ kind: 'records', namespace })]);
  const { notes, progress } = await documents.blackboard();
  return {
    last: await hashOf(swarm),
    overview: await swarm.query({ kind: 'overview' }),
    tasks: await tasksOf(swarm),
    runs: await swarm.query({ kind: 'runs' }),
    reservations: await swarm.query({ kind: 'reservations' }),
    members: await swarm.query({ kind: 'members' }),
    records: Object.fromEntries(await Promise.all(records)),
    documents: await Promise.all(
      (await documents.list()).map(async (listed) => {
        const { path, type, value } = await documents.get(listed.name);
        return { path, type, value };
      }),
    ),
    blackboard: { notes, progress },
  };
}

/** Waits for a command in the log, and returns its index. */
function indexOf(swarm: Swarm, isWanted: (command: TaskCommand) => boolean): Promise<number> {
  return eventually('a command in the log', async () => {
    const { lines } = await swarm.query({ kind: 'log', from: 1, limit: 10_000 });
    return lines.find(({ command }) => command !== null && isWanted(command as TaskCommand))?.index;
  });
}
