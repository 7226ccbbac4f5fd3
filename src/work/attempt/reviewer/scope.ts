/** Decides how much of a change its reviewer judges. */

import { isPlainProgram } from '#definitions/agents/executor-name.ts';
import { RELEASED_AGENTS } from '#definitions/agents/places.ts';
import { findingsOfTask } from '#domain/findings/collect.ts';
import { isOpenFinding } from '#domain/findings/finding.ts';
import { HOLDS_METHOD } from '#prompts/reviewer.ts';
import type { ReviewCall } from './call.ts';

type Subject = Pick<ReviewCall, 'agent' | 'order' | 'task'>;

/**
 * The subject with the scope, method and open findings of its review. Only the packaged reviewer, or an unedited copy of it,
 * is limited to the holds: a user's own file or program may look for anything.
 */
export function withScope({ agent, order, task }: Subject): Subject & Pick<ReviewCall, 'findings'> {
  const { definition, executor } = agent;
  const findings = findingsOfTask(task).filter(isOpenFinding);
  const isPackaged =
    RELEASED_AGENTS['reviewer.md']?.includes(definition.source.sha256) && !isPlainProgram(executor.name);
  if (order.scope === undefined || !isPackaged) return { agent, findings, order: { ...order, scope: undefined }, task };
  return {
    agent: { ...agent, definition: { ...definition, body: HOLDS_METHOD } },
    findings: findings.filter(({ isChangeRequest }) => isChangeRequest),
    order,
    task,
  };
}
