import { setTimeout as delay } from 'node:timers/promises';
import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { MAX_NOTE_CHARS, MAX_PATTERN_CHARS, MAX_PATTERNS, MAX_WORK_CHARS } from '#base/limits/tasks.ts';
import { ID_PATTERN } from '#base/values/ids.ts';
import { present } from '#base/values/present.ts';
import { asData } from '#base/values/text.ts';
import { PRIORITIES } from '#domain/commands/command.ts';
import { countsText, isSettled, type TaskDetail } from '#domain/task/task.ts';
import { costText } from '#domain/task/usage.ts';
import type { SwarmGlance, SwarmTools } from '../../port.ts';
import { type AgentTool, defineTool } from './tool.ts';

const MAX_TASKS = 50;
const MAX_TASK_IDS = 50;
/** Maximum length of another task's output. */
const MAX_OUTPUT_CHARS = 8_000;
const MAX_WAIT_SECONDS = 300;
/** Interval at which tasks are checked while the agent waits for them. */
const POLL_INTERVAL_MS = 500;

export interface SwarmAccess {
  readonly swarm: SwarmTools;
  readonly taskId: string;
  /** The agent's access to the shell. An agent whose access is restricted may not submit tasks that run commands. */
  readonly shell: 'unrestricted' | 'restricted';
}

export function swarmTools(access: SwarmAccess): readonly AgentTool[] {
  return [statusTool(access), submitTool(access), noteTool(access), reserveTool(access), releaseTool(access)];
}

function statusTool({ swarm, taskId }: SwarmAccess): AgentTool {
  return defineTool({
    name: 'swarm_status',
    description:
      'Returns the status of the swarm: coordinator, instances, reservations and task counts by state. With task_ids, returns those tasks and their output instead; add wait_seconds to wait for them to finish.',
    input: z.object({
      task_ids: z.array(z.string()).max(MAX_TASK_IDS).optional(),
      wait_seconds: z.int().min(0).max(MAX_WAIT_SECONDS).optional(),
    }),
    async run({ task_ids = [], wait_seconds = 0 }, { signal }) {
      if (task_ids.length === 0) return formatOverview(await swarm.status());
      if (wait_seconds > 0 && task_ids.includes(taskId)) {
        throw new SwarmError('BAD_INPUT', `cannot wait for ${taskId}: it is your own task`);
      }
      const tasks = await waitUntilSettled(swarm, task_ids, {
        deadline: performance.now() + wait_seconds * 1000,
        signal,
      });
      return tasks.map(({ id, task }) => (task === undefined ? `${id}: no such task` : formatTask(task))).join('\n');
    },
  });
}

interface TaskLookup {
  readonly id: string;
  readonly task: TaskDetail | undefined;
}

async function waitUntilSettled(
  swarm: SwarmTools,
  ids: readonly string[],
  { deadline, signal }: { readonly deadline: number; readonly signal: AbortSignal },
): Promise<readonly TaskLookup[]> {
  for (;;) {
    const isLast = performance.now() >= deadline;
    const tasks = await pollTasks(swarm, ids, isLast ? 'final' : 'intermediate');
    if (tasks !== undefined && (isLast || tasks.every(({ task }) => task === undefined || isSettled(task.state))))
      return tasks;
    await delay(Math.min(POLL_INTERVAL_MS, Math.max(0, deadline - performance.now())), undefined, { signal });
  }
}

/**
 * Looks up the tasks once. An intermediate poll returns undefined if no node responds, so that the agent keeps waiting
 * during an election.
 */
async function pollTasks(
  swarm: SwarmTools,
  ids: readonly string[],
  poll: 'final' | 'intermediate',
): Promise<readonly TaskLookup[] | undefined> {
  try {
    return await Promise.all(ids.map(async (id) => ({ id, task: await swarm.task(id) })));
  } catch (error) {
    if (poll === 'intermediate' && error instanceof SwarmError && error.code !== 'STOPPED') return undefined;
    throw error;
  }
}

/** Formats a task as one line, with untrusted text encoded as JSON. */
function formatTask({ id, title, state, agent, output, reason }: TaskDetail): string {
  const details = present({ title, reason: reason || undefined, output: output || undefined });
  const by = agent === null ? '' : ` by ${agent}`;
  return `${id} is ${state}${by}: ${asData(details, { maxChars: MAX_OUTPUT_CHARS })}`;
}

function formatOverview({ coordinator, term, paused, counts, instances, reservations, usage }: SwarmGlance): string {
  return [
    `coordinator: ${coordinator ?? 'none'}, term ${term}${paused === null ? '' : `; paused: ${asData(paused)}`}`,
    `tasks: ${countsText(counts) || 'none'}`,
    `usage: ${usage.turns} turns, ${costText(usage)}`,
    `instances: ${asData(instances)}`,
    `reservations: ${asData(reservations)}`,
  ].join('\n');
}

const draft = z.object({
  id: z.string().regex(ID_PATTERN),
  title: z.string().max(500).optional(),
  prompt: z.string().min(1).max(MAX_WORK_CHARS).optional().describe('instructions for an agent'),
  run: z.string().min(1).max(MAX_WORK_CHARS).optional().describe('shell command; requires unrestricted Bash access'),
  requires: z.array(z.string()).max(20).optional().describe('capabilities required to run the task'),
  priority: z.enum(PRIORITIES).optional(),
  depends_on: z.array(z.string()).max(MAX_TASKS).optional().describe('IDs of tasks that must complete first'),
});

function submitTool({ swarm, shell }: SwarmAccess): AgentTool {
  return defineTool({
    name: 'task_submit',
    description:
      'Submits tasks for other instances in the swarm to run. Either all tasks are accepted or none. Task IDs must not already exist. Use swarm_status with task_ids to get the results.',
    input: z.object({ tasks: z.array(draft).min(1).max(MAX_TASKS) }),
    async run({ tasks }, { key }) {
      if (shell === 'restricted' && tasks.some(({ run }) => run !== undefined)) {
        throw new SwarmError(
          'BAD_INPUT',
          'this agent is not allowed to run arbitrary commands or submit tasks that do; use prompt instead of run',
        );
      }
      const empty = tasks.find(({ run, prompt }) => run === undefined && prompt === undefined);
      if (empty !== undefined) throw new SwarmError('BAD_INPUT', `task ${empty.id} requires a prompt`);
      const drafts = tasks.map(({ depends_on: dependsOn, ...spec }) => present({ ...spec, dependsOn }));
      const ids = await swarm.submit(drafts, key);
      return `submitted: ${ids.join(', ')}`;
    },
  });
}

function noteTool({ swarm }: SwarmAccess): AgentTool {
  return defineTool({
    name: 'task_note',
    description: 'Adds a note to your task. Notes are visible to users and to later attempts.',
    input: z.object({ text: z.string().min(1).max(MAX_NOTE_CHARS) }),
    async run({ text }) {
      await swarm.note(text);
      return 'note added';
    },
  });
}

function reserveTool({ swarm }: SwarmAccess): AgentTool {
  return defineTool({
    name: 'reserve_files',
    description:
      'Reserves repository paths (globs such as src/wal/**) so that no other instance can write to them. Either all paths are reserved or none. The reservation lasts until you release it or your task finishes.',
    input: z.object({
      paths: z.array(z.string().min(1).max(MAX_PATTERN_CHARS)).min(1).max(MAX_PATTERNS),
      mode: z.enum(['exclusive', 'shared']).optional().describe('reservation mode (default: exclusive)'),
    }),
    async run({ paths, mode = 'exclusive' }) {
      return `reserved as ${await swarm.reserve(paths, mode)}`;
    },
  });
}

function releaseTool({ swarm }: SwarmAccess): AgentTool {
  return defineTool({
    name: 'release_files',
    description: 'Releases one of your reservations.',
    input: z.object({ reservation_id: z.string().min(1).max(128) }),
    async run({ reservation_id }) {
      await swarm.release(reservation_id);
      return 'released';
    },
  });
}
