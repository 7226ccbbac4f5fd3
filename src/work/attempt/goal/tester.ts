/** Builds the question for a tester, and decides when its `met` counts. */

import { MAX_EVIDENCE_ITEMS } from '#base/limits/tasks.ts';
import { asData } from '#base/values/text.ts';
import { isCustomExecutor, isPlainProgram } from '#definitions/agents/executor-name.ts';
import type { GoalCheck } from '#domain/goal/goal.ts';
import { bareId } from '#domain/task/task-id.ts';
import { verdictFormat } from '#prompts/passages.ts';
import { testerMessage, testerRules, type UnrunTest } from '#prompts/tester.ts';
import type { CommandWatch } from '../../executors/calls/command-watch.ts';
import { hasShell } from '../../executors/permissions/denials.ts';
import type { SandboxPolicy } from '../../sandbox/policy.ts';
import type { AttemptOutcome } from '../outcome.ts';
import type { ConsultedAgent } from '../reviewer/consultation.ts';
import { matchUnasked } from './asked-changes.ts';
import { type TesterScope, WHOLE_SCOPE } from './carried-verdicts.ts';
import type { RoleQuestion, RoleSetting } from './port.ts';
import { checkSchema, concludeCheck, readCheck } from './tester-answer.ts';
import { testerShare } from './tester-share.ts';

/** What a tester reports on. */
export interface CheckSetting extends RoleSetting, Pick<GoalCheck, 'commit' | 'terms' | 'tree'> {
  /** Default: the whole share of the tester. */
  readonly scope?: TesterScope;
}

interface TesterSetting extends CheckSetting {
  /** The random id in the marker of the verdict; see `markerOf`. */
  readonly id: string;
  /** The commands that the tester has run. */
  readonly commands: CommandWatch;
  readonly agent: ConsultedAgent;
  readonly sandbox: SandboxPolicy | undefined;
  /** The paths that are as in the base, although the commit has changed them. */
  readonly restored: readonly string[];
  /** The new tests that `verify` may not have run. */
  readonly unrunTests?: readonly UnrunTest[] | undefined;
}

/** The advice after a change of instructions. The tester reads it in a correction, and the user in the last verdict. */
const INSTRUCTIONS_REMEDY =
  'A command that writes them must run in a copy under $TMPDIR. If a hook writes them, the user can make it do nothing when RAFT_REVIEW_ID is set, and retry the check. A committed hook changes only for later runs; in that case, the user can try the result and approve the check';

/** The end of an attempt that needs no agent, because all its verdicts are carried. */
export function carriedOutcome(setting: Required<CheckSetting>): AttemptOutcome {
  const { carried } = setting.scope;
  const reported = { ...setting, ...testerShare(setting), task: bareId(setting.record.id) };
  return concludeCheck({ verdicts: carried, reports: [] }, reported);
}

/**
 * Builds the question for one attempt of a tester. A model's `met` counts only if a command ran on unchanged files; a
 * program is believed.
 */
export function testerQuestion(setting: TesterSetting): RoleQuestion {
  const { agent, commands, id, sandbox, scope = WHOLE_SCOPE } = setting;
  const share = { ...testerShare(setting), ...scope };
  const criteria = share.criteria.filter((criterion) => !scope.carried.some((one) => one.id === criterion.id));
  const isModel = !isPlainProgram(agent.executor.name) && agent.executor.name !== 'program';
  const tasks = setting.tasks();
  // Only a model is asked to quote the goal.
  const isUnasked = isModel ? matchUnasked(setting.goal, tasks) : undefined;
  let answers = 0;
  return {
    rules: testerRules(sandbox),
    message: testerMessage({ ...setting, ...share, criteria, isModel, isUnasked, tasks }),
    schema: checkSchema(setting.goal),
    textFormat: verdictFormat(id),
    variables: { RAFT_REVIEW_ID: id },
    onEntry: (entry) => commands.record(entry),
    read({ instructions = [], modified = [], ...answer }) {
      if (modified.length > 0) commands.clear();
      // An `acp:` agent does not name the refusals that it decides itself.
      const mayBeRefused =
        answer.denied !== undefined || !hasShell({ agent: agent.definition }) || isCustomExecutor(agent.executor.name);
      const hasExecuted = commands.hasExecuted({ mayBeRefused });
      const cause =
        modified.length === 0
          ? 'no command was executed on the unchanged result'
          : `tracked files or instructions were changed during the check, which must be repeated on the restored files: ${asData(modified.slice(0, MAX_EVIDENCE_ITEMS))}`;
      const remedy = instructions.length === 0 ? '' : `. ${INSTRUCTIONS_REMEDY}`;
      const whyUnproven = isModel && !hasExecuted ? cause + remedy : undefined;
      answers += 1;
      const needsAllAnswers = isModel && hasExecuted && answers === 1;
      const task = bareId(setting.record.id);
      return readCheck(answer, { ...setting, ...share, isUnasked, needsAllAnswers, task, whyUnproven });
    },
  };
}
