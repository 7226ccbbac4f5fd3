import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ApiRequest, blocksOf } from '../../support/anthropic-api/request.ts';
import { fails, type Reply, says, use, wants } from '../../support/anthropic-api/script.ts';

/** Changes of files, by name. Each gets the present text, which is empty for a new file, and repeating it changes nothing. */
type Edits = Readonly<Record<string, (text: string) => string>>;

export interface Job {
  readonly edits: Edits;
  /** What the agent does when its work did not pass a check. Default: nothing. */
  readonly whenRed?: Edits;
  /** What happens before each answer: a limit is reached, or it takes until something else has happened. */
  before?(): Reply | void | Promise<void>;
}

export type Jobs = Readonly<Record<string, Job>>;

interface Edit {
  readonly path: string;
  readonly text: string;
  readonly isNew: boolean;
}

/** Plays the model for agents of Claude Code. Each does the job of the task that its messages name. */
export function playAgents(jobs: Jobs, worktrees: string) {
  return async ({ body }: ApiRequest): Promise<Reply> => {
    const task = taskIn(JSON.stringify(body.messages));
    // The client asks for summaries and the like, too.
    if (task === undefined) return says('fine');
    const refusal = await jobs[task]?.before?.();
    if (refusal !== undefined) return refusal;
    const prompt = body.messages.findLast((one) => one.role === 'user' && !hasResults(one));
    const edits = editsLeft(jobs, { task, worktrees, told: JSON.stringify(prompt) });
    if (edits.length === 0) return says('It is done, and all tests pass.');
    // The client lets it overwrite only what it has read.
    const reads = edits.filter(({ isNew }) => !isNew).map(({ path }) => use('Read', { file_path: path }));
    return wants(...reads, ...edits.map(({ path, text }) => use('Write', { file_path: path, content: text })));
  };
}

/** The task that an agent was given last. A follow-up task continues the messages of an earlier one. */
export function taskIn(text: string): string | undefined {
  return [...text.matchAll(/You are working on task ([\w-]+), attempt/g)].at(-1)?.[1];
}

function hasResults(message: ApiRequest['body']['messages'][number]): boolean {
  return blocksOf(message).some(({ type }) => type === 'tool_result');
}

/** What is to be written next for a task. Conflicts are resolved when the agent was `told` of them. */
export function editsLeft(
  jobs: Jobs,
  { task, told, worktrees }: { readonly task: string; readonly told: string; readonly worktrees: string },
): readonly Edit[] {
  const { edits = {}, whenRed = {} } = jobs[task] ?? {};
  const [run = ''] = readdirSync(worktrees);
  return Object.entries(told.includes('Last lines of output') ? whenRed : edits).flatMap(([file, edit]) => {
    const path = join(worktrees, run, task, file);
    const isNew = !existsSync(path);
    const before = isNew ? '' : readFileSync(path, 'utf8');
    const text = /^<{7}/m.test(before) && /conflict markers/i.test(told) ? keepBoth(before) : edit(before);
    return text === before ? [] : [{ path, text, isNew }];
  });
}

/** Keeps the lines of both sides of each conflict. */
function keepBoth(text: string): string {
  return text.replaceAll(/^<{7}.*\n([\s\S]*?)^\|{7}.*\n[\s\S]*?^={7}\n([\s\S]*?)^>{7}.*\n/gm, '$1$2');
}

/** As the service refuses a subscription whose limit is reached. `resetsAt`: epoch in seconds. */
export function limitReached(resetsAt: number): Reply {
  const headers = {
    'anthropic-ratelimit-unified-status': 'rejected',
    'anthropic-ratelimit-unified-representative-claim': 'five_hour',
    'anthropic-ratelimit-unified-reset': String(resetsAt),
  };
  return fails(429, 'rate_limit_error', { headers });
}

export class Gate {
  open: () => void = () => undefined;
  readonly isOpen = new Promise<void>((resolve) => {
    this.open = resolve;
  });
}

/** Lets tasks wait until `count` of them have begun. */
export function meeting(count: number): (task: string) => Promise<void> {
  const [begun, all] = [new Set<string>(), new Gate()];
  return (task) => {
    if (begun.add(task).size === count) all.open();
    return all.isOpen;
  };
}
