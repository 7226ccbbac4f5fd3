/** The record of a problem or a change of behavior that an agent has noticed. */
import type { TaskId } from '#base/values/ids.ts';
import { listWords } from '#base/values/text.ts';
import { bareId } from '../task/task-id.ts';

export const FINDING_KINDS = ['regression', 'defect', 'older-fault', 'behavior-change', 'unclassified'] as const;

/**
 * - `regression`: it worked in the run's base, and the work has broken it.
 * - `defect`: the requested work is wrong.
 * - `older-fault`: the base has it too, and the goal does not ask for that use.
 * - `behavior-change`: a change that the goal asks for or cannot avoid, and that can affect existing users.
 * - `unclassified`: no agent has given a kind.
 */
export type FindingKind = (typeof FINDING_KINDS)[number];

export const SEVERITIES = ['high', 'medium', 'low'] as const;

/** `high`: lost data, a security fault, or a common use that fails. `medium`: another plausible use. `low`: a remote corner. */
export type Severity = (typeof SEVERITIES)[number];

export const FINDING_STATES = [
  'suspected',
  'reproduced',
  'repaired',
  'absent',
  'duplicate',
  'not-reported-again',
] as const;

/** The agent that has said something about a finding, and the code that it saw. */
export interface Witness {
  /** The bare id of the agent's task. */
  readonly task: string;
  readonly role: 'coder' | 'second-pass' | 'reviewer' | 'tester' | 'planner';
  /** Absent if the task had no commit. */
  readonly commit?: string;
}

/** What is known of a finding, and who has established that. */
export interface FindingState extends Witness {
  /**
   * - `suspected`: no one has shown it by running the code.
   * - `reproduced`: it occurs.
   * - `repaired`: it occurred, and no longer does.
   * - `absent`: the suspicion was wrong.
   * - `duplicate`: the finding `of` describes the same problem.
   * - `not-reported-again`: an answer in the format of release 0.7.0 or earlier has left it out.
   */
  readonly is: (typeof FINDING_STATES)[number];
  /** The id of the original of a duplicate. */
  readonly of?: string;
}

/** What a finding concerns. */
export interface FindingSubject {
  /** The ids of its items. Absent outside a backlog. */
  readonly items?: readonly string[];
  /** Present if it is a risk to security, which includes input that makes the code slow. Reports always list it. */
  readonly isSecurity?: true;
  /** Present for a defect that is a rarer form of the requested use. It leaves its items done, but not fully. */
  readonly isGap?: true;
  /** The words of the goal that ask for a behavior change. */
  readonly quote?: string;
}

/** A problem or a change of behavior, with all that agents have said about it. */
export interface Finding {
  /** The task that has raised it and a number, such as `parser#2`. */
  readonly id: string;
  readonly kind: FindingKind;
  readonly severity: Severity | 'unrated';
  /** The words of the agent that has raised it. */
  readonly summary: string;
  /** The latest command that has reproduced it, with what was seen and expected. */
  readonly evidence?: string;
  /** Present if a reviewer, or in an old log a tester, has required its repair. */
  readonly isChangeRequest?: true;
  /** Present if a repair that a goal check asked for has caused it, or has brought it back. */
  readonly isFromRepair?: true;
  /** Its items, its marks and its quote. A later report replaces only the fields that it gives. From log level 14. */
  readonly about?: FindingSubject;
  readonly raisedBy: Witness;
  readonly state: FindingState;
}

/** What one answer of an agent says about one finding. It changes only the fields that it has. */
export interface FindingReport
  extends Pick<FindingState, 'is' | 'of'>,
    Partial<Pick<Finding, 'about' | 'evidence' | 'isChangeRequest' | 'isFromRepair' | 'kind' | 'summary'>> {
  /** Absent for a new finding, which has a `summary` instead. */
  readonly id?: string;
  readonly severity?: Severity;
  /** The ids of other findings that describe the same problem, and become duplicates of this one. */
  readonly duplicates?: readonly string[];
}

/** A report as the record of its agent's task keeps it. */
export interface LoggedReport extends FindingReport, Omit<Witness, 'task'> {
  readonly id: string;
  /** The log index, which orders the reports of different tasks. */
  readonly index: number;
}

/** The id of the finding that `task` raises as its `number`th. */
export function formatFindingId(task: TaskId, number: number): string {
  return `${bareId(task)}#${number}`;
}

/** Matches what may be the id of a finding, with the further numbers of a list such as `check#1, #2 and #3`. */
const ID_LIST = /(\w[\w.-]{0,63})(#\d+(?:(?:[\s,/]|and){1,5}#\d+)*)/g;

/** What may be the ids of findings in a text. */
export function readFindingIds(text: string): readonly string[] {
  return [...text.matchAll(ID_LIST)].flatMap(
    ([, task, list = '']) => list.match(/#\d+/g)?.map((at) => task + at) ?? [],
  );
}

/** A text without what `readFindingIds` finds in it. */
export function withoutFindingIds(text: string): string {
  return text.replace(ID_LIST, '');
}

/** The reports with ids for the new findings, if these are the first of `task`. Equal summaries share an id. */
export function withFindingIds(
  task: TaskId,
  reports: readonly FindingReport[],
): readonly (FindingReport & Pick<Finding, 'id'>)[] {
  const ids = new Map<string | undefined, string>();
  return reports.map((report) => {
    const id = report.id ?? ids.get(report.summary) ?? formatFindingId(task, ids.size + 1);
    if (report.id === undefined) ids.set(report.summary, id);
    return { ...report, id };
  });
}

/** The ids of a finding's items, among `ids`. Its summary is searched for them only if the log has not stored them. */
export function listFindingItems(
  { about, summary = '' }: Pick<FindingReport, 'about' | 'summary'>,
  ids: readonly string[],
): readonly string[] {
  const named = new Set(about?.items ?? listWords(summary));
  return ids.filter((id) => named.has(id));
}

/** Whether a finding is a rarer form of the requested use, which still fails. */
export function isGap({ about, kind }: Finding): boolean {
  return kind === 'defect' && about?.isGap === true;
}

/** Whether the work may still have the finding. */
export function isOpenFinding({ state }: Finding): boolean {
  return state.is === 'suspected' || state.is === 'reproduced';
}

/** Whether the finding is a remote corner and no risk, and no one has required its repair. */
export function isNegligible({ about, isChangeRequest, severity }: Finding): boolean {
  return severity === 'low' && isChangeRequest !== true && about?.isSecurity !== true;
}

/** Whether the finding is a regression or a defect, and not negligible. Below log level 15, these are repaired. */
export function isNotableFault(finding: Finding): boolean {
  return (finding.kind === 'regression' || finding.kind === 'defect') && !isNegligible(finding);
}

/** Whether the finding is a notable fault, or a regression of any severity. Below log level 12, both are repaired. */
export function isFaultOfWork(finding: Finding): boolean {
  return finding.kind === 'regression' || isNotableFault(finding);
}

/** Whether the finding is worth a round of repairs when it occurs. A `low` one is only reported, whatever else is said of it. */
function deservesRepair(finding: Finding): boolean {
  return isNotableFault(finding) && finding.severity !== 'low';
}

/** Whether a goal check sends the finding to the planner. */
export function needsRepair(finding: Finding): boolean {
  return finding.state.is === 'reproduced' && deservesRepair(finding);
}

/**
 * Whether the finding is known damage, which must not land: a reproduced regression of high severity, or a reproduced new risk
 * to security that is not `low`. A gap is not new, since the base may have it too.
 */
export function isDamage(finding: Finding): boolean {
  const { about, kind, severity } = finding;
  if (!needsRepair(finding)) return false;
  const isNewRisk = about?.isSecurity === true && !isGap(finding);
  return isNewRisk || (kind === 'regression' && severity === 'high');
}

/** Whether every further goal check must try the finding. That includes a repaired one, which a later repair can bring back. */
export function isTriedAgain(finding: Finding): boolean {
  const { is, role } = finding.state;
  const wasReproduced = role === 'tester' && (is === 'repaired' || is === 'not-reported-again');
  return needsRepair(finding) || (wasReproduced && deservesRepair(finding));
}

/** Sorts the most severe items first, and otherwise keeps their order. An unrated item counts as `medium`. */
export function bySeverity<Item extends { readonly severity?: Finding['severity'] | undefined }>(
  items: readonly Item[],
): readonly Item[] {
  const rank = ({ severity }: Item): number => Number(severity === 'low') - Number(severity === 'high');
  return items.toSorted((one, other) => rank(one) - rank(other));
}
