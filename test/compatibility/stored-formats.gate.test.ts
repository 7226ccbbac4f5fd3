import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { stateOf, swarmFolder } from '#base/state/state-layout.ts';
import type { ClusterId, NodeId } from '#base/values/ids.ts';
import { abandonedBy } from '#consensus/storage/folder-lock.ts';
import { openWal } from '#consensus/storage/wal.ts';
import { isReused } from '#consensus/storage/wal-damage.ts';
import { readSegments } from '#consensus/storage/wal-file.ts';
import { readWatermark } from '#consensus/storage/wal-watermark.ts';
import { TrustStore } from '#definitions/hooks/trust.ts';
import { parseManifest } from '#integrations/init/manifest.ts';
import { settingsOf } from '#runs/record/settings.ts';
import { readHost, sessionFolder } from '#swarm/data-dir/claude-session.ts';
import { findEndpoint, knownAddresses } from '#swarm/data-dir/endpoints.ts';
import { quarantineOf, standingOf } from '#swarm/data-dir/identity.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { readCosts } from '#swarm/data-dir/run-costs.ts';
import { readArchive, readReleasedRun, readRunOrder } from '#swarm/data-dir/run-folder.ts';
import { readMark } from '#swarm/data-dir/state-mark.ts';
import { readTranscriptFile } from '#swarm/data-dir/transcript-file.ts';
import { loadAssignment } from '#swarm/hosting/assignment.ts';
import { decodeBackup } from '#swarm/recovery/backup-file.ts';
import { readStoredCall } from '#work/attempt/reviewer/resumable-call.ts';
import type { Worktree } from '#work/git/place.ts';
import { readConflicts } from '#work/worktree/conflicts/conflict-record.ts';
import { readAttribution } from '#work/worktree/files/provenance.ts';
import { readRecord } from '#work/worktree/record/record.ts';
import { SharedStore } from '#work/worktree/shared-state/store.ts';
import type { BusySwarmFacts } from './busy-swarm.ts';
import type { CrashedSwarmFacts } from './crashed-swarm.ts';
import { UNREACHABLE, USAGE } from './driver.ts';
import { type EtcdSwarmFacts, ROLE_FILE } from './etcd-swarm.ts';
import { CODER_FILE, type ProjectRunsFacts } from './project-runs.ts';
import { RECORDED_IN, readFacts, releasesSince, releasesWith, unpack } from './recording.ts';
import type { InterruptedRunFacts } from './resumed-run.ts';

/** Formats that other tests read from the recordings. */
const READ_ELSEWHERE = {
  snapshot: 'replay.gate.test.ts',
  'state in a snapshot': 'replay.gate.test.ts',
  'shared documents': '../e2e/cli/release-stories.ts',
  'journal of a follower': 'unattended-runs.gate.test.ts',
  'setup/*.json': 'unattended-runs.gate.test.ts',
  'entry.json': 'unattended-runs.gate.test.ts',
  'output.json': 'unattended-runs.gate.test.ts',
  'plannings/ID/issues.json': 'unattended-runs.gate.test.ts',
  'passes/KEY.json': 'unfinished-runs.test.ts',
};

/** Formats that need no test with every release, and why. */
const NOT_READ = {
  'run.json': 'only releases before log level 6 write it',
  'tests/*.json': 'a cache, which a later release may ignore',
};

type Checks = Readonly<Record<string, () => unknown>>;

const BUILDERS = ['builder-1', 'builder-2', 'builder-3'] as NodeId[];
const HELPER = 'helper-1' as NodeId;

const jsonIn = (path: string) => JSON.parse(readFileSync(path, 'utf8'));
const onlyFileIn = (folder: string): string => join(folder, readdirSync(folder)[0] ?? '');

function checksOfSingleRun(repository: string, run: InterruptedRunFacts): Checks {
  return {
    'run.json'() {
      expect(readReleasedRun(swarmFolder(onlyFileIn(join(stateOf(repository), 'runs'))))).toMatchObject({
        tasks: run.tasks.map((task) => ({ id: task?.id })),
        worktrees: { repository, run: run.run, into: 'main' },
      });
    },
  };
}

function checksOfProjectRuns(repository: string, { ids, runs }: ProjectRunsFacts): Checks {
  const state = stateOf(repository);
  const project = { runs: join(state, 'runs') };
  const keyOf = (id: string): string => runs.find((run) => run.id === id)?.key ?? '';
  const parked = {
    path: join(`${repository}.worktrees`, ids.parked, 'colour'),
    record: join(repository, '.git/raft-manager/worktrees', ids.parked, 'colour'),
  };
  return {
    'order.json'() {
      const order = readRunOrder(swarmFolder(join(project.runs, keyOf(ids.parked))));
      expect(order).toMatchObject({ tasks: [{ id: 'red' }, { id: 'colour' }] });
    },
    'history.json'() {
      const archives = readdirSync(project.runs).flatMap(
        (key) => readArchive(swarmFolder(join(project.runs, key))) ?? [],
      );
      expect(archives).toMatchObject([{ run: { state: 'finished' }, tasks: [{ detail: { output: 'alone\n' } }] }]);
    },
    'assignment.json': () =>
      expect(loadAssignment(swarmFolder(join(state, 'swarm')))).toMatchObject({ runKey: keyOf(ids.interrupted) }),
    'settings of a run'() {
      const settings = {
        defaults: { verify: 'sh verify.sh' },
        worktrees: { repository, root: `${repository}.worktrees` },
      };
      for (const run of runs) expect(settingsOf(project, run)).toMatchObject(settings);
    },
    transcript() {
      const directory = join(state, 'transcripts', keyOf(ids.unlanded));
      const path = join(directory, readdirSync(directory).find((name) => name.endsWith('.jsonl')) ?? '');
      const [_header, ...lines] = readFileSync(path, 'utf8').trim().split('\n');
      const entries: { type: string; text: string }[] = [];
      for (const entry of lines.map((line) => JSON.parse(line))) {
        const last = entries.at(-1);
        // Consecutive chunks of output are read as one entry.
        if (last !== undefined && last.type === entry.type) last.text += entry.text;
        else entries.push(entry);
      }
      expect(readTranscriptFile(path)).toMatchObject(entries);
    },
    async 'conflicts.json'() {
      const record = await readConflicts(parked as Worktree);
      expect(record?.conflicts).toMatchObject([{ kind: 'add/add', entries: [{ path: 'colour.txt' }] }]);
    },
    'paths.json': async () => expect((await readAttribution(parked))('installed').writer).toBe('setup'),
    'baseline.json, activity.json, findings.json'() {
      vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(repository, '../trust'));
      onTestFinished(() => void vi.unstubAllEnvs());
      const store = new SharedStore(join(RECORDED_IN, 'project-runs/repository/.git'));
      for (const name of ['baseline', 'activity'] as const)
        expect({ format: 1, ...store.read(name) }).toMatchObject(jsonIn(join(store.folder, `${name}.json`)));
    },
  };
}

function checksOfKilledPlanner(repository: string): Checks {
  return {
    async 'call.json'() {
      const record = onlyFileIn(onlyFileIn(join(repository, '.git/raft-manager/worktrees')));
      expect(await readRecord(record)).toMatchObject({ keptFor: 'plan' });
      expect({ format: 1, ...(await readStoredCall(record)) }).toEqual(jsonIn(join(record, 'call.json')));
    },
  };
}

describe.each(releasesWith('crashed-swarm'))('the stored formats of release %s', (release) => {
  const top = mkdtempSync(join(tmpdir(), 'raft-manager-recorded-'));
  afterAll(() => rmSync(top, { recursive: true }));
  const open = <Facts>(subject: string) => {
    const folder = join(top, subject);
    mkdirSync(folder);
    return { folder, swarm: swarmFolder(join(folder, 'state/swarm')), ...unpack<Facts>(release, subject, folder) };
  };
  const busy = open<BusySwarmFacts>('busy-swarm');
  const crashed = open<CrashedSwarmFacts>('crashed-swarm');
  const etcd = open<EtcdSwarmFacts>('etcd-swarm');
  const run = releasesWith('project-runs').includes(release)
    ? open<ProjectRunsFacts>('project-runs')
    : open<InterruptedRunFacts>('interrupted-run');
  const runId = 'ids' in run ? run.ids.interrupted : run.run;
  const live = swarmFolder(join(crashed.folder, 'live/swarm'));
  const repository = join(run.folder, 'repository');
  const formats = readFacts<Readonly<Record<string, number>>>(release, 'formats');
  const hasRoles = (formats['swarm.json'] ?? 1) >= 3;

  const checks: Checks = {
    ...('ids' in run ? checksOfProjectRuns(repository, run) : checksOfSingleRun(repository, run)),
    ...('call.json' in formats && checksOfKilledPlanner(join(crashed.folder, 'repository'))),
    async 'segment of the log'() {
      const segments = (await Promise.all(BUILDERS.map((name) => readSegments(busy.swarm.wal(name))))).flat();
      expect(segments.map(({ bytes }) => isReused(bytes))).toContain(true);
    },
    async durable() {
      const wal = busy.swarm.wal('builder-1' as NodeId);
      expect(await readWatermark(wal)).toMatchObject({ segment: (await readSegments(wal)).at(-1)?.number });
    },
    async floor() {
      const nodeId = crashed.repairing as NodeId;
      const clusterId = loadRoster(crashed.swarm).clusterId as ClusterId;
      const wal = await openWal({ folder: crashed.swarm.wal(nodeId), clusterId, nodeId, hasPeers: true });
      onTestFinished(() => wal.close());
      expect(wal.recovered.floor?.index).toBeGreaterThanOrEqual(crashed.reached);
    },
    'lock-N': () => expect(abandonedBy(live.wal(HELPER))).toBe(jsonIn(live.endpoint(HELPER)).pid),
    'swarm.json'() {
      expect(jsonIn(etcd.swarm.roster).format).toBe(formats['swarm.json']);
      const { engine, roleFiles, workspace } = loadRoster(etcd.swarm);
      expect({ engine, workspace }).toEqual({ engine: etcd.engine, workspace: etcd.folder });
      expect(roleFiles).toEqual(hasRoles ? { 'raft-manager': join(etcd.folder, ROLE_FILE) } : undefined);
    },
    'identity.json'() {
      const standings = BUILDERS.map((name) => standingOf(busy.swarm, name, { isFounder: true }));
      expect(standings).toMatchObject(busy.voters.map((memberId) => ({ kind: 'member', memberId })));
    },
    'addresses.json': () => expect(knownAddresses(busy.swarm, 'builder-1' as NodeId)).toContain(UNREACHABLE),
    'endpoint.json': () => expect(findEndpoint(live, HELPER)).toMatchObject(jsonIn(live.endpoint(HELPER))),
    quarantined: () =>
      expect(quarantineOf(crashed.swarm, crashed.quarantined as NodeId)?.why).toBe('its state differs'),
    'costs/RUN.json'() {
      const costs = readCosts(onlyFileIn(join(stateOf(repository), 'costs')));
      expect(costs).toMatchObject([{ task: 'long', usage: USAGE }]);
    },
    'host.json'() {
      const session = sessionFolder(dirname(live.root), 'recorded');
      expect(readHost(session)).toMatchObject(jsonIn(session.host));
    },
    async backup() {
      const path = join(busy.folder, 'swarm.backup');
      const { blobs, roster } = await decodeBackup(path, readFileSync(path));
      expect(roster.nodes.map(({ id }) => id)).toEqual(BUILDERS);
      expect([...blobs.keys()]).toEqual(expect.arrayContaining([...busy.blobs]));
    },
    'mark.json'() {
      vi.stubEnv('RAFT_MANAGER_TRUST_DIR', join(busy.folder, 'trust'));
      onTestFinished(() => void vi.unstubAllEnvs());
      const path = join(RECORDED_IN, 'busy-swarm/state');
      expect(readMark(join(busy.folder, 'state'))).toMatchObject({ isSigned: true, path });
    },
    'trust.json'() {
      const decisions = new TrustStore(join(crashed.folder, 'trust')).list();
      expect(decisions).toMatchObject([{ path: join(crashed.folder, 'helper.md'), decision: 'allowed' }]);
      const withCommands = new TrustStore(join(crashed.folder, 'trust/client-commands')).list();
      expect(withCommands).toHaveLength(releasesSince('077b648a').includes(release) ? 1 : 0);
    },
    '.claude/raft-manager.json'() {
      const path = join(crashed.folder, '.claude/raft-manager.json');
      expect(parseManifest(readFileSync(path, 'utf8')).files).toMatchObject(jsonIn(path).files);
    },
    async 'worktree.json'() {
      const record = await readRecord(join(repository, '.git/raft-manager/worktrees', runId, 'long'));
      expect(record).toMatchObject({ path: join(`${repository}.worktrees`, runId, 'long'), isReady: true });
    },
  };

  test.each(Object.entries(checks))('%s is recorded and can be read', async (_, check) => {
    await check();
  });

  test('a run keeps the file that has the role of its coder, if the release knows roles', () => {
    const parked = 'ids' in run ? run.runs.find(({ id }) => id === run.ids.parked) : undefined;
    const { roster } = (parked && settingsOf({ runs: join(stateOf(repository), 'runs') }, parked)) ?? {};
    expect(roster?.roleFiles).toEqual(hasRoles ? { coder: join(repository, CODER_FILE) } : undefined);
  });

  test('every format in its docs/storage.md has a test', () => {
    expect(Object.keys({ ...checks, ...READ_ELSEWHERE, ...NOT_READ })).toEqual(
      expect.arrayContaining(Object.keys(formats)),
    );
    expect(formats).toHaveProperty('snapshot');
  });
});
