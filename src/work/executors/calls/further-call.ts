/** Makes several calls of an executor count as one. */
import { present } from '#base/values/present.ts';
import { addUsage, NO_USAGE, type Usage } from '#domain/task/usage.ts';
import type { Execution, ExecutionResult } from '../port.ts';

/** The execution for a further call. Its budget and its reports include `before`, the usage of the earlier calls. */
export function afterSpending(execution: Execution, before: Usage = NO_USAGE): Execution {
  const { budget, checkpoint } = execution;
  return {
    ...execution,
    budget: { ...budget, spent: addUsage(budget.spent, before) },
    onUsage: async (usage) => execution.onUsage?.(addUsage(usage, before)),
    checkpoint: {
      load: async () => {
        const saved = await checkpoint.load();
        return saved && { ...saved, usage: addUsage(saved.usage, before) };
      },
      save: (saved) => checkpoint.save({ ...saved, usage: addUsage(saved.usage, before) }),
    },
  };
}

/**
 * The execution for a further call that starts a new conversation. It ignores the saved conversation of this task, and
 * that of a task which this one follows up.
 */
export function inNewConversation({ answeredFence: _earlier, ...execution }: Execution): Execution {
  const { checkpoint, history } = execution;
  let isReplaced = false;
  return {
    ...execution,
    checkpoint: {
      load: async () => (isReplaced ? checkpoint.load() : undefined),
      async save(saved) {
        await checkpoint.save(saved);
        isReplaced = true;
      },
    },
    ...(history && {
      history: {
        record: (entry) => history.record(entry),
        keep: (state) => history.keep(state),
        earlier: () => undefined,
      },
    }),
  };
}

/**
 * Combines the results of two calls: the `next` result with the usage of both, and with the denied commands of the
 * first call unless there are new ones.
 */
export function joinedResult(
  { denied, ungrantable, usage: before }: ExecutionResult,
  next: ExecutionResult,
): ExecutionResult {
  const usage = before === undefined ? next.usage : addUsage(before, next.usage ?? NO_USAGE);
  return { ...present({ denied, ungrantable }), ...next, ...present({ usage }) };
}
