import { randomUUID } from 'node:crypto';
import { dirname } from 'node:path';
import { SwarmError } from '#base/errors/errors.ts';
import { locateProject, type SwarmFolder } from '#base/state/state-layout.ts';
import { settled } from '#base/time/request-retry.ts';
import type { FullId, LogIndex } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import type { ReplicatedLog } from '#consensus/node/replicated-log.ts';
import { withRunChecks } from '#definitions/task-file/checks.ts';
import type { SubmitCommand, TaskFence } from '#domain/commands/command.ts';
import { parseCommand } from '#domain/commands/schema.ts';
import type { ApplyResult, TaskMachine } from '#domain/machine/machine.ts';
import { withoutRevert } from '#domain/task/reverts.ts';
import { qualifiedId, renameTask, splitTaskId } from '#domain/task/task-id.ts';
import { toJson } from '#domain/task/task-json.ts';
import type { WorktreeSpec } from '#domain/task/worktree.ts';
import type { HeldAround, SwarmTools } from '#work/executors/port.ts';
import { isLarge, submitLarge } from '../client/large-submission.ts';
import { reservationsIn } from '../client/reservations.ts';
import { commandInRun, idSeenFrom, overviewOfRun } from '../client/run-view.ts';
import type { CommandSession } from '../client/session.ts';
import { type OtherProject, pathFrom, surroundingsOf } from '../data-dir/discovery.ts';
import type { Answers } from '../port.ts';
import { answerOf } from './queries.ts';

export interface SwarmToolsOptions {
  readonly machine: TaskMachine;
  readonly session: CommandSession;
  readonly instanceId: string;
  readonly folder: SwarmFolder;
  readonly version: string;
  /** @throws SwarmError NOT_RUNNING before it has started. */
  node(): ReplicatedLog<ApplyResult>;
}

/** The swarm operations that an executor may use, through its own node. */
export function createSwarmTools(options: SwarmToolsOptions, task: TaskFence<FullId>): SwarmTools {
  const { instanceId, machine, session } = options;
  // An agent sees only its own run, with bare ids.
  const { run: runId } = splitTaskId(task.taskId);
  const seen = idSeenFrom(runId);
  const ask = <Kind extends 'overview' | 'reservations'>(kind: Kind): Promise<Answers[Kind]> =>
    queryNode(options, { kind }) as Promise<Answers[Kind]>;
  return {
    async status() {
      const overview = await ask('overview');
      const [run] = runId === undefined ? [] : machine.describeRuns(runId);
      const { paused, counts, instances, usage } = run === undefined ? overview : overviewOfRun(overview, run);
      const { leaderId, term } = options.node().status();
      const reservations = await ask('reservations');
      return { coordinator: leaderId ?? null, term, paused, counts, instances, usage, reservations };
    },
    async reservationsAround(file, workspace) {
      const { folder, version } = options;
      const own = locateProject(folder.root, {}, workspace);
      const { ownTops, others } = surroundingsOf(dirname(file), own);
      const namesFrom = (tops: readonly string[]): readonly string[] => tops.map((top) => pathFrom(top, file));
      const here = async (): Promise<HeldAround> => {
        return { names: namesFrom(ownTops), reservations: await ask('reservations'), isOurs: true };
      };
      const elsewhere = async ({ project, tops }: OtherProject): Promise<HeldAround> => {
        const reservations = await reservationsIn(project, { name: instanceId, version });
        return { names: namesFrom(tops), reservations, isOurs: false };
      };
      return Promise.all([here(), ...others.map(elsewhere)]);
    },
    async submit(tasks, key = randomUUID()) {
      const worktree = checkedWorktree(machine, task.taskId);
      const { env, envFrom, goal, sandbox, sandboxHosts, sandboxPaths } = machine.tasks.get(task.taskId)?.spec ?? {};
      // The commands of the worktree need the variables.
      const inherited = { goal, sandboxHosts, sandboxPaths, worktree, ...(worktree && { env, envFrom }) };
      const drafts = tasks.map((one) =>
        present({ ...one, ...inherited, sandbox: one.sandbox === 'strict' ? one.sandbox : sandbox }),
      );
      const given = parseCommand({ kind: 'submit', key, tasks: drafts });
      const command = (runId === undefined ? given : commandInRun(runId, given)) as SubmitCommand;
      const swarm = {
        execute: session.execute.bind(session),
        query: async () => {
          await readBarrier(options);
          return [...machine.tasks.values()].map(toJson) as never;
        },
      };
      return (await (isLarge(command) ? submitLarge(swarm, command) : session.execute(command))).taskIds.map(seen);
    },
    async note(text) {
      await session.execute({ kind: 'note', ...task, text });
    },
    async reserve(paths, mode) {
      const reservationId = randomUUID();
      const wanted = { kind: 'reserve', reservationId, holder: instanceId, paths, mode, task } as const;
      await session.execute(parseCommand(wanted) as typeof wanted);
      return reservationId;
    },
    async release(reservationId) {
      const reservation = machine.reservations.get(reservationId);
      // It was released already, or ended with its lease.
      if (reservation === undefined) return;
      const { holder, fence } = reservation;
      if (holder !== instanceId) {
        throw new SwarmError(
          'RESERVED',
          `reservation ${reservationId} is held by ${holder}; only the holder can release it`,
        );
      }
      await session.execute({ kind: 'release-reservation', reservationId, fence });
    },
    async task(name) {
      const id = runId === undefined ? name : qualifiedId(runId, name);
      const found = (await queryNode(options, { kind: 'task', id })) as Answers['task'];
      return found === null ? undefined : renameTask(found, seen);
    },
  };
}

/**
 * The worktree for the tasks that task `id` submits, if it has `verify` or a second pass, or any task of its run has a
 * reviewer. They would otherwise work in the shared checkout, where nothing checks them. Waivers are not passed on.
 */
function checkedWorktree({ tasks }: TaskMachine, id: FullId): WorktreeSpec | undefined {
  const { run } = splitTaskId(id);
  const others = run === undefined ? [] : [...tasks.values()].filter(({ spec }) => splitTaskId(spec.id).run === run);
  const reviewed = [tasks.get(id), ...others].find((record) => record?.spec.worktree?.review !== undefined);
  const checked = (reviewed ?? tasks.get(id))?.spec.worktree;
  if (checked === undefined || (checked.review ?? checked.verify ?? checked.secondPass) === undefined) return undefined;
  return withRunChecks(withoutRevert(checked), { secondPass: tasks.get(id)?.spec.worktree?.secondPass ?? false });
}

/** A linearizable query to the local node. */
async function queryNode(
  { machine, node }: Pick<SwarmToolsOptions, 'machine' | 'node'>,
  query: Parameters<typeof answerOf>[0],
): Promise<ReturnType<typeof answerOf>> {
  await readBarrier({ node });
  return answerOf(query, { machine, node: node() });
}

/** Resolves when the local node has applied every previously acknowledged command. */
async function readBarrier({ node }: Pick<SwarmToolsOptions, 'node'>): Promise<void> {
  const here = node();
  await settled<LogIndex>((done) => here.readBarrier(done));
}
