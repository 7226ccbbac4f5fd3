/** Asks the planner for the checks of a project. Nothing that it proposes runs here. */

import * as z from 'zod';
import type { ExecutorName } from '#definitions/agents/executor-name.ts';
import type { ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { Usage } from '#domain/task/usage.ts';
import { INIT_RULES, initMessage, MAX_ITEMS, MAX_TEXT_CHARS } from '#prompts/init.ts';
import { TEXT_FORMAT } from '#prompts/planner.ts';
import { findAnswer } from '#work/attempt/goal/planner-answer.ts';
import type { ExecutionResult } from '#work/executors/port.ts';
import { userSetupOf } from '#work/executors/registry.ts';
import type { CheckedRepository } from '#work/worktree/checkout/check.ts';
import { withPlanningCheckout } from '#work/worktree/planning-checkout.ts';
import { STEP_TIMEOUT_MS } from '#work/worktree/steps/step.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { trialTaskFile } from '../config/trial-task.ts';
import { chooseClient, choosePlanner } from '../planning/choose-planner.ts';
import { removeClientFiles } from '../planning/client-files.ts';
import { PLANNER_TIMEOUT_MS } from '../planning/draft.ts';
import type { GoalRequest } from '../planning/goal-plan.ts';
import { askPlanner, type CheckedAnswer, type PlannerRequest } from '../planning/planner.ts';
import { plannerConfinement } from '../prepare/planner-sandbox.ts';
import { recordPlanning } from '../prepare/planning-cost.ts';
import type { RunContext } from '../record/context.ts';

// Refinements stay out of the JSON Schema, whose keywords not every client supports.
const line = z
  .string()
  .trim()
  .refine((text) => text.length <= MAX_TEXT_CHARS, `has more than ${MAX_TEXT_CHARS} characters`)
  .refine((text) => !/[\p{C}\p{Zl}\p{Zp}]/u.test(text), 'must be one line of visible characters');
const list = (item: z.ZodType<string>) =>
  z.array(item).refine((items) => items.length <= MAX_ITEMS, `has more than ${MAX_ITEMS} items`);
const step = z.strictObject({ command: line, source: line });
const proposalSchema = z.strictObject({
  setup: step,
  verify: step,
  envFrom: list(line.refine((name) => /^[A-Za-z_]\w{0,99}$/.test(name), 'must be the name of a variable')),
  notes: list(line),
});

/** The planner's answer. An empty command means that the planner has found none. */
export type InitProposal = z.infer<typeof proposalSchema>;

const { $schema: _dialect, ...schema } = z.toJSONSchema(proposalSchema);

const ASSIGNMENT: PlannerRequest = { noun: 'proposal', schema, rules: INIT_RULES };

export type PlannerOptions = Pick<GoalRequest, 'executor' | 'model' | 'planner' | 'timeoutMs'> &
  Required<Pick<GoalRequest, 'onEvent' | 'signal'>>;

interface ProposalRequest extends PlannerOptions, CheckedRepository, Pick<GoalRequest, 'setup' | 'verify'> {
  /** The detected and given commands. */
  readonly choices: readonly DetectedSetting[];
  readonly projectKeys: ProjectKeys;
}

/**
 * Lets the planner read a disposable checkout, and returns the commands that it proposes.
 *
 * @throws SwarmError as `choosePlanner`, `plannerConfinement` and `askPlanner`
 */
export async function proposeChecks(
  request: ProposalRequest,
  context: RunContext,
): Promise<{ readonly plan: InitProposal; readonly usage: Usage | undefined }> {
  const { base, choices, onEvent, projectKeys, repository, timeoutMs = PLANNER_TIMEOUT_MS } = request;
  const options = { ...request, ...context };
  const chosen = await choosePlanner(options, { client: await chooseClient(options), repository });
  // The instructions of the planner's agent file are left out, because they are about splitting a goal into tasks.
  const agent = { ...chosen, definition: { ...chosen.definition, body: '' } };
  const givenKeys = (['setup', 'verify'] as const).filter((key) => request[key] !== undefined);
  const planner = agent.executor.name as ExecutorName;
  const confinement = await plannerConfinement(trialTaskFile(projectKeys), { ...options, ...agent });
  return withPlanningCheckout({ ...options, commit: base }, async (checkout) => {
    const cwd = checkout.path;
    await (await userSetupOf(planner))?.checkForPlanner?.(checkout, cwd);
    await removeClientFiles(planner, checkout, cwd);
    const message = initMessage({
      choices,
      cwd,
      givenKeys,
      platform: process.platform,
      stepTimeoutMs: STEP_TIMEOUT_MS,
    });
    onEvent({ type: 'started', planner, choices });
    const conversation = { agent, checkout, confinement, cwd, message, timeoutMs, accept: readProposal };
    const onSpent = (usage: Usage): void => recordPlanning(context, usage);
    return askPlanner({ ...options, ...ASSIGNMENT, textFormat: TEXT_FORMAT, ...conversation, onSpent });
  });
}

function readProposal({ output, structured }: ExecutionResult): CheckedAnswer<InitProposal> {
  const found = structured === undefined ? findAnswer(output, 'verify') : { value: structured };
  if ('error' in found) return { errors: [found.error], said: output };
  const { data, error } = proposalSchema.safeParse(found.value);
  if (data !== undefined) return { plan: data };
  const issues = error.issues.slice(0, MAX_ITEMS);
  return { errors: issues.map(({ message, path }) => `${path.join('.') || 'the answer'}: ${message}`) };
}
