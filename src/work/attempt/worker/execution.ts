import { DEFAULT_TASK_TIMEOUT_MS } from '#base/limits/tasks.ts';
import { present } from '#base/values/present.ts';
import { planContextOf } from '#domain/machine/plan-context.ts';
import { withRunAttachments } from '#domain/run/attachments.ts';
import { spentBeforeRetry, spentByAgent } from '#domain/task/review.ts';
import { bareId } from '#domain/task/task-id.ts';
import { searchFor } from '../../executors/agent-files/named-agents.ts';
import type { Execution } from '../../executors/port.ts';
import type { TaskWorktree } from '../../worktree/open/worktree.ts';
import { untrackedFollowUpOf } from '../lease/comments.ts';
import { attemptEnvironment } from '../open-attempt.ts';
import type { AttemptContext } from './attempt-context.ts';
import type { AttemptSandbox } from './attempt-sandbox.ts';
import type { CoderHints } from './coder-hints.ts';
import { TaskCheckpoint } from './task-checkpoint.ts';

interface ExecutionFacts extends AttemptContext {
  readonly worktree: TaskWorktree | undefined;
  readonly sandbox: AttemptSandbox | undefined;
  readonly cwd: string;
}

/** Builds what an executor is given for a task: its prompt, agent, limits, environment and callbacks. */
export function createExecution(facts: ExecutionFacts, hints?: CoderHints): Execution {
  const { cwd, host, lease, options, record, sandbox, worktree } = facts;
  const { agentModel, definition, instanceId, maxTurns, machine, model, status } = options;
  const { attempts, spec } = record;
  const root = spec.worktree?.directory === undefined ? undefined : worktree?.path;
  return {
    taskId: bareId(record.id),
    title: spec.title,
    run: spec.run,
    prompt: withRunAttachments(spec.prompt, record, machine.runs),
    ...planContextOf(record, machine),
    agent: definition,
    instanceId,
    fence: lease.claim.fence,
    attempt: attempts,
    notes: record.notes,
    coordinator: status().leaderId,
    model: spec.model ?? agentModel ?? model,
    maxTurns: spec.maxTurns ?? maxTurns,
    budget: {
      maxTokens: spec.maxTokens ?? null,
      maxCostMicros: spec.maxCostMicros ?? null,
      spent: spentByAgent(record),
    },
    spentBeforeRetry: spentBeforeRetry(record),
    swarmBudget: host.swarmBudget(),
    checkpoint: new TaskCheckpoint(options, lease.claim),
    swarm: lease.tools,
    environment: attemptEnvironment(lease, host, { ...spec, attempts }, worktree),
    cwd,
    userDirectory: searchFor(spec, options).directory,
    ...(spec.worktree === undefined
      ? {}
      : { worktree: { verify: spec.worktree.verify, ...hints, ...present({ root }) } }),
    ...present({
      sandbox: sandbox?.policy,
      confinement: host.confinement,
      checkout: worktree && spec.worktree && { worktree, base: spec.worktree.base },
    }),
    ...untrackedFollowUpOf(record),
    ...(record.last?.result && record.last.fence === record.progress?.fence && { answeredFence: record.last.fence }),
    timeoutMs: spec.timeoutMs ?? DEFAULT_TASK_TIMEOUT_MS,
    signal: lease.signal,
    onOutput: (text) => lease.showProgress(text),
    onUsage: (usage) => lease.reportUsage(usage),
  };
}
