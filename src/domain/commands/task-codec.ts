/** The stored shape of a task's specification. */

import { SANDBOX_MODES } from '../task/sandbox.ts';
import type { WorktreeSpec } from '../task/worktree.ts';
import { PRIORITIES, type TaskSpec } from './command.ts';
import { reviewSpec, taskRole } from './evidence-codec.ts';
import { isTrue, list, natural, oneOf, positive, record, text, textMap } from './shape.ts';

const texts = list(text);

export const taskSpec = record<TaskSpec>(
  {
    id: text,
    title: text,
    requires: texts,
    priority: oneOf(...PRIORITIES),
    dependsOn: texts,
    env: textMap,
  },
  {
    source: text,
    prompt: text,
    run: text,
    timeoutMs: positive,
    stallMs: natural,
    retries: natural,
    envFrom: texts,
    gate: text,
    continues: text,
    role: taskRole,
    agentName: text,
    goal: text,
    files: texts,
    sandbox: oneOf(...SANDBOX_MODES),
    sandboxHosts: texts,
    sandboxPaths: texts,
    model: text,
    maxTurns: positive,
    maxTokens: positive,
    maxCostMicros: positive,
    worktree: record<WorktreeSpec>(
      { run: text, base: text },
      {
        setup: text,
        setupInputs: (value): value is readonly string[] | false => value === false || texts(value),
        verify: text,
        remote: text,
        history: oneOf('linear', 'merge'),
        commitPerItem: isTrue,
        batch: positive,
        reverts: text,
        revertsAlso: texts,
        takesOut: texts,
        accepts: texts,
        acceptsTests: texts,
        directory: text,
        maxFileBytes: positive,
        testChanges: oneOf('allow'),
        checkChanges: oneOf('allow'),
        testReport: text,
        review: reviewSpec,
        secondPass: (value) => value === true,
      },
    ),
  },
);
