import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { Command } from 'commander';
import { hasCode, reworded, SwarmError } from '#base/errors/errors.ts';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { present } from '#base/values/present.ts';
import { keptMessage } from '#definitions/agents/long-message.ts';
import type { ClaimCommand } from '#domain/commands/command.ts';
import type { ResultValues } from '#domain/commands/result.ts';
import type { TaskDetail } from '#domain/task/task.ts';
import type { ClaimContext } from '#runs/act/claim-worktree.ts';
import type { Run } from '#runs/project/run.ts';
import { recordOf } from '#swarm/client/task-requests.ts';
import { Interrupts } from '../exit.ts';
import { collect, parseInteger, parseTime, type ReachOptions } from '../options.ts';
import { printResult } from '../reach.ts';
import { readProject } from '../run-context.ts';
import { claimantName, type FenceOptions, fenceOption, textOf } from '../task-requests.ts';
import { section, workLines } from '../view/task-record.ts';
import { change, onTask } from './task-change.ts';

/** The subcommands of `task` for workers outside the swarm's instances. */
export function workCommands(): Command[] {
  return [
    new Command('claim')
      .description('claim a task and print its command or prompt, the fence, and its worktree if it has one')
      .argument(
        '[id]',
        'task id (default: the next ready task; one in a worktree requires the capability worktree-work)',
      )
      .option('--as <name>', 'name to claim it under (default: RAFT_MANAGER_AGENT, or USER-HOST)')
      .option('--capabilities <capability>', 'capability that you offer; repeatable', collect)
      .option(
        '--lease <time>',
        'how long the claim lasts without renewal (default: the --lease of the swarm or run)',
        parseTime,
      )
      .option('--wait <time>', 'how long to wait for a task to become ready', parseTime)
      .addHelpText('after', '\nExample:\n  raft-manager task claim --as reviewer --capabilities review --json')
      .action(claimTask),
    onTask('renew', 'renew the lease of a claimed task', 'build --fence 17').addOption(fenceOption()).action(renewTask),
    onTask(
      'note',
      'add a note to a claimed task, for users and the next attempt',
      'build "half of it compiles" --fence 17',
    )
      .argument('<text>', 'note text; "-" reads standard input')
      .addOption(fenceOption())
      .action(async (id: string, given: string, { fence, ...options }: FenceOptions) => {
        const text = await textOf(given);
        await change(id, { kind: 'note', taskId: id, fence, text }, options, () => `note added to ${id}`);
      }),
    new Command('complete')
      .description('complete a claimed task; the changes in its worktree are committed, verified and merged first')
      .argument('<id>', 'task id')
      .addOption(fenceOption())
      .option('--output <text>', 'task output; "-" reads standard input')
      .option('--exit-code <n>', 'exit code to record', parseInteger(0, 255))
      .addHelpText('after', '\nExample:\n  npm run build | raft-manager task complete build --fence 17 --output -')
      .action(completeTask),
    onTask(
      'fail',
      'mark the current attempt as failed; the task is retried if it has attempts left',
      'build --fence 17 --reason "no compiler here"',
    )
      .addOption(fenceOption())
      .option('--reason <text>', 'reason for the failure')
      .option('--final', 'do not retry the task')
      .option('--output <text>', 'task output; "-" reads standard input')
      .option('--exit-code <n>', 'exit code to record', parseInteger(0, 255))
      .action(failTask),
  ];
}

interface ClaimOptions extends ReachOptions {
  readonly as?: string;
  readonly capabilities?: readonly string[];
  readonly lease?: number;
  readonly wait?: number;
}

const CLAIM_POLL_MS = 200;

/** Claims a task for an external worker. Only one of several concurrent claims succeeds. */
async function claimTask(id: string | undefined, options: ClaimOptions): Promise<void> {
  const claimant = { id: claimantName(options.as), capabilities: options.capabilities ?? [] };
  const wanted = { claimant, ...present({ taskId: id, leaseMs: options.lease }) };
  await inCurrentRun(options, async (run) => {
    const { openClaim, worktreeHint } = await import('#runs/act/claim.ts');
    const { taskId, fence } = await claimWithin(run, wanted, options.wait ?? 0).catch(async (error: unknown) => {
      if (!hasCode(error, 'NOTHING_READY')) throw error;
      const hint = await worktreeHint(run, claimant.capabilities);
      throw hint === undefined ? error : reworded(error, `${error.message}. ${hint}`);
    });
    const record = await recordOf(run, taskId);
    const { followUp, worktree } = await withClaimContext(run, (context) =>
      openClaim(context, { taskId, fence }, record),
    );
    const opened = present({
      followUp,
      worktree: worktree && { ...record.worktree, ...present({ path: worktree.path, cwd: worktree.cwd }) },
    });
    printResult(options, { ...record, ...opened }, () => [
      `${taskId} claimed with fence ${fence}: ${plain(record.title)}`,
      ...section('specification', plainLines(record.specification ?? '')),
      ...workLines(record),
      ...section('worktree (change files only here)', plainLines(worktree?.path ?? '')),
      ...section('working directory (setup and verify run here)', plainLines(worktree?.cwd ?? '')),
      ...section('verify (must pass to complete the task)', plainLines(worktree?.verify ?? '')),
      ...section('follow-up', plainLines(followUp ?? '')),
    ]);
  });
}

/** All requests of `work` share one connection. */
async function inCurrentRun(options: ReachOptions, work: (run: Run) => Promise<void>): Promise<void> {
  const { run } = await readProject(options).current();
  await run.keepOpen(() => work(run));
}

/** Ctrl-C stops `setup` and `verify`. Their output is shown on a terminal; scripts get its end in the error. */
async function withClaimContext<T>(run: Run, use: (context: ClaimContext) => Promise<T>): Promise<T> {
  const interrupts = new Interrupts();
  const onOutput = (text: string): void => {
    if (process.stderr.isTTY) process.stderr.write(`${plainLines(text).join('\n')}${text.endsWith('\n') ? '\n' : ''}`);
  };
  try {
    return await run.connect((swarm) =>
      use({ swarm, folder: run.folder, onOutput, environment: process.env, signal: interrupts.signal }),
    );
  } finally {
    interrupts.close();
  }
}

/** Retries the claim until a task is ready or `waitMs` has elapsed. */
async function claimWithin(
  run: Run,
  wanted: Omit<ClaimCommand, 'kind' | 'requestId'>,
  waitMs: number,
): Promise<ResultValues['claim']> {
  const deadline = performance.now() + waitMs;
  for (;;) {
    try {
      return await run.execute({ kind: 'claim', requestId: randomUUID(), ...wanted });
    } catch (error) {
      const mayBecomeReady = hasCode(error, 'NOTHING_READY', 'NOT_CLAIMABLE');
      if (!mayBecomeReady || performance.now() >= deadline) throw error;
    }
    await delay(CLAIM_POLL_MS);
  }
}

async function renewTask(id: string, options: FenceOptions): Promise<void> {
  const tasks = [{ taskId: id, fence: options.fence }];
  await change(id, { kind: 'renew', tasks, reservations: [] }, options, ({ stale: [refused] }) => {
    if (refused !== undefined) throw new SwarmError('STALE_FENCE', refused.why);
    return `renewed the lease of ${id}`;
  });
}

interface EndOptions extends FenceOptions {
  readonly output?: string;
  readonly exitCode?: number;
  readonly reason?: string;
  readonly final?: true;
}

async function completeTask(id: string, options: EndOptions): Promise<void> {
  const { claimedTask, completeClaim } = await import('#runs/act/claim.ts');
  const result = await resultOf(options);
  await inCurrentRun(options, async (run) => {
    const claim = { taskId: id, fence: options.fence };
    await withClaimContext(run, (context) => completeClaim(context, claim, result));
    const record = await claimedTask(run, claim);
    printResult(options, record, `${id} is completed${mergeText(record)}`);
  });
}

function mergeText({ merged, verified, worktree }: TaskDetail): string {
  if (worktree === null) return '';
  return merged ? `; its changes were ${verified ? 'verified and ' : ''}merged` : ' without changes';
}

async function failTask(id: string, options: EndOptions): Promise<void> {
  const { fence, final, reason = 'given up by hand' } = options;
  const result = { ...(await resultOf(options)), reason, next: final ? 'final' : 'retry' } as const;
  await change(id, { kind: 'fail', taskId: id, fence, ...result }, options, ({ state }) => `${id} is now ${state}`);
}

async function resultOf({ exitCode, output }: EndOptions) {
  return { output: keptMessage(await textOf(output ?? '')), hooks: [], ...present({ exitCode }) };
}
