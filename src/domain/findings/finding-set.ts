/** The rules by which reports change findings. Repairs depend on them, so a change needs a new log level. */

import { present } from '#base/values/present.ts';
import { applies } from '../commands/level-rules.ts';
import {
  bySeverity,
  type Finding,
  type FindingReport,
  type FindingSubject,
  isFaultOfWork,
  isNotableFault,
  type Witness,
} from './finding.ts';

/** The findings of a run or a task, to which reports are applied in the order of the log. */
export class FindingSet {
  readonly #findings = new Map<string, Finding>();
  /** The first id that a tester's summary has had. Released answers have no ids, and testers of one round do not see each other's. */
  readonly #testerIds = new Map<string, string>();
  readonly #log: { readonly level: number | undefined };

  /** `level` is that of the log. Only the state machine needs the rules of earlier levels. */
  constructor(findings: readonly Finding[] = [], level?: number) {
    this.#log = { level };
    for (const finding of findings) this.#add(finding);
  }

  /** All findings, in the order in which they were raised. */
  get all(): readonly Finding[] {
    return [...this.#findings.values()];
  }

  /** The finding `id`, or the one whose duplicate it is. */
  original(id: string): Finding | undefined {
    const finding = this.#findings.get(id);
    return finding?.state.of === undefined ? finding : this.original(finding.state.of);
  }

  /** Applies a report. One about an unknown id is ignored, unless its summary makes it a new finding. */
  apply(report: FindingReport & { readonly id: string }, witness: Witness): void {
    const { duplicates = [], id, is, of = '', summary } = report;
    if (is === 'duplicate') return this.#markDuplicate({ id, of }, witness);
    if (summary !== undefined && !this.#findings.has(id)) {
      const state = { is: 'suspected', ...witness } as const;
      this.#add({ id, kind: 'unclassified', severity: 'unrated', summary, raisedBy: witness, state });
    }
    const target = (summary !== undefined && witness.role === 'tester' && this.#testerIds.get(summary)) || id;
    for (const other of [id, ...duplicates])
      if (other !== target) this.#markDuplicate({ id: other, of: target }, witness);
    const known = this.#findings.get(target);
    if (known === undefined) return;
    const reported = updated(known, report, witness);
    if (!isOverruled(report, witness, known)) this.#findings.set(target, reported);
    // Severity decides, so the first of two testers must not hide the worse view of the second.
    else if (is === 'reproduced' && applies('higherSeverityCounts', this.#log))
      this.#findings.set(target, this.#merge(known, reported));
  }

  #add(finding: Finding): void {
    const { id, raisedBy, summary } = finding;
    this.#findings.set(id, finding);
    if (raisedBy.role === 'tester' && !this.#testerIds.has(summary)) this.#testerIds.set(summary, id);
  }

  #markDuplicate({ id, of }: Readonly<Record<'id' | 'of', string>>, witness: Witness): void {
    const [duplicate, original] = [this.#findings.get(id), this.original(of)];
    if (duplicate === undefined || original === undefined || duplicate === original) return;
    this.#findings.set(original.id, this.#merge(original, duplicate));
    this.#findings.set(id, { ...duplicate, state: { is: 'duplicate', of: original.id, ...witness } });
  }

  /** As `merged`. The kind of one finding and the severity of the other must not call for a repair that neither does. */
  #merge(original: Finding, duplicate: Finding): Finding {
    const both = merged(original, duplicate);
    const pair = bySeverity([original, duplicate]);
    if (!applies('duplicatesKeepKind', this.#log) || !isNotableFault(both) || pair.some(isNotableFault)) return both;
    return { ...both, kind: (pair[0] ?? original).kind };
  }
}

/** Whether a reproduction counts for more than the report: a suspicion, or another tester's milder view of the same commit. */
function isOverruled({ is }: FindingReport, { commit, task }: Witness, known: Finding): boolean {
  const { state } = known;
  if (state.is !== 'reproduced' || is === 'not-reported-again') return false;
  const isRival = state.role === 'tester' && state.task !== task && state.commit === commit;
  return is === 'suspected' || (isRival && (is !== 'reproduced' || isFaultOfWork(known)));
}

function updated(known: Finding, report: FindingReport, witness: Witness): Finding {
  const { about, evidence, is, isChangeRequest, isFromRepair, kind, severity } = report;
  const isBack = is === 'reproduced' && known.state.is === 'repaired' && known.state.role === 'tester';
  // A report that gives a kind also says whether the finding is a gap.
  const { isGap: _isGap, ...subject } = known.about ?? {};
  return {
    ...known,
    ...present({ kind, severity, evidence, isChangeRequest, isFromRepair: isBack || isFromRepair }),
    ...((about ?? known.about) && { about: { ...(kind === undefined ? known.about : subject), ...about } }),
    // A planner runs no code, so it can change only the kind.
    state: witness.role === 'planner' ? known.state : { is, ...witness },
  };
}

/** The original with the worst that is known of it or its duplicate, so that marking a duplicate hides nothing. */
function merged(original: Finding, duplicate: Finding): Finding {
  const { evidence, isChangeRequest, isFromRepair, kind, state } = duplicate;
  const [worst = original] = bySeverity([original, duplicate].filter(({ severity }) => severity !== 'unrated'));
  const isWorseKind = original.kind === 'unclassified' || (isFaultOfWork(duplicate) && original.kind !== 'regression');
  return {
    ...present({ evidence, isChangeRequest, isFromRepair }),
    ...original,
    severity: worst.severity,
    ...(duplicate.about && { about: joinSubjects(original.about ?? {}, duplicate.about) }),
    ...(isWorseKind && { kind }),
    ...(state.is === 'reproduced' && original.state.is !== 'reproduced' && { state }),
  };
}

function joinSubjects(original: FindingSubject, duplicate: FindingSubject): FindingSubject {
  const items = [...new Set([...(original.items ?? []), ...(duplicate.items ?? [])])];
  return { ...duplicate, ...original, ...(items.length > 0 && { items }) };
}
