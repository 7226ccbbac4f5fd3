import { MAX_IMPORT_DEPTH } from '#base/limits/imports.ts';
import { MAX_DEPENDENCIES, MAX_TASKS_PER_SUBMISSION } from '#base/limits/tasks.ts';
import { parseJson } from '#base/protocol/stored-format.ts';
import { type Problem, quoted } from '#definitions/task-file/problems.ts';
import { namesText } from '#views/evidence-text.ts';
import type { Dependency, Issue } from './beads-export.ts';
import { componentsOf } from './components.ts';
import type { Reason } from './source.ts';

// What blocks an issue in `bd ready`. See `blocked_state.go` and `ready_work.go` in `internal/storage/issueops` of
// github.com/steveyegge/beads.

/** Whether an issue no longer blocks others. The flag `pinned`, unlike the status, does not have this effect. */
function isResolved({ status }: Issue): boolean {
  return status === 'closed' || status === 'pinned' || status === 'tombstone';
}

/** The effect of the dependencies of one issue, without those of its ancestors. */
interface Blockers {
  readonly ids: ReadonlySet<string>;
  /** Set if a dependency cannot be expressed between tasks. */
  readonly reason: Reason | undefined;
}

/** The dependencies of an issue that becomes a task. */
interface Needs {
  readonly own: readonly string[];
  /** Includes `own`. */
  readonly inherited: readonly string[];
  readonly children: readonly string[];
}

/** Inheritance multiplies dependencies, so the work is bounded by what the largest valid import can need. */
const MAX_STEPS = MAX_TASKS_PER_SUBMISSION * MAX_DEPENDENCIES;

const MAX_LISTED = 5;

/** The blocking and parent-child relations between issues. */
export class BeadsGraph {
  /** Dependencies that were ignored or approximated. */
  readonly warnings: string[] = [];
  readonly #issues: ReadonlyMap<string, Issue>;
  readonly #problems: Problem[];
  readonly #children = new Map<string, Issue[]>();
  readonly #parents = new Map<Issue, readonly Issue[]>();
  readonly #blockers = new Map<Issue, Blockers>();
  readonly #needs = new Map<string, Needs>();
  #steps = 0;

  constructor(issues: ReadonlyMap<string, Issue>, problems: Problem[]) {
    this.#issues = issues;
    this.#problems = problems;
    for (const issue of issues.values()) {
      const links = issue.dependencies.filter(({ type }) => type === 'parent-child');
      if (links.length === 0 || issue.status === 'tombstone') continue;
      const parents = new Set(links.map((link) => link.depends_on_id));
      this.#parents.set(
        issue,
        [...parents].flatMap((id) => issues.get(id) ?? []),
      );
      for (const id of parents) this.#children.getOrInsert(id, []).push(issue);
    }
  }

  parentsOf(issue: Issue): readonly Issue[] {
    return this.#parents.get(issue) ?? [];
  }

  childrenOf(id: string): readonly Issue[] {
    return this.#children.get(id) ?? [];
  }

  /**
   * Registers an issue that would become a task, or returns the reason why its dependencies prevent that. It inherits
   * the blockers of its open ancestors. It also waits for `children`, because beads closes a parent last.
   */
  add(issue: Issue, children: readonly Issue[]): Reason | undefined {
    const own = this.#blockersOf(issue);
    if (own.reason !== undefined) return own.reason;
    const inherited = new Set<string>();
    const depths = new Map([[issue, 0]]);
    // The iteration also visits the ancestors that it adds.
    for (const [member, depth] of depths) {
      const { ids, reason } = this.#blockersOf(member);
      if (reason !== undefined) return { ...reason, why: `is part of ${member.id}, which ${reason.why}` };
      const parents = this.parentsOf(member);
      this.#steps += ids.size + parents.length;
      if (!this.#isWithinLimits(issue, depth)) return undefined;
      for (const id of ids) inherited.add(id);
      for (const parent of parents.filter((one) => !isResolved(one) && !depths.has(one))) depths.set(parent, depth + 1);
    }
    const open = children.filter((child) => !isResolved(child)).map(({ id }) => id);
    this.#needs.set(issue.id, { own: [...own.ids], inherited: [...inherited], children: open });
    return undefined;
  }

  /**
   * The ids that each registered issue waits for. Users also state the order of an epic and its children with `blocks`,
   * in both directions. What they state takes precedence over derived dependencies that would form a cycle with it.
   */
  dependencies(): ReadonlyMap<string, readonly string[]> {
    const stated = new Map([...this.#needs].map(([id, { own }]) => [id, own]));
    const blocked = this.#extend(stated, 'inherited', (id, ids) => `${id} does not inherit the dependency on ${ids}`);
    return this.#extend(blocked, 'children', (id, ids) => `${id} does not wait for its children ${ids}`);
  }

  #extend(
    edges: ReadonlyMap<string, readonly string[]>,
    kind: 'children' | 'inherited',
    describe: (id: string, dropped: string) => string,
  ): ReadonlyMap<string, readonly string[]> {
    const derivedOf = (id: string): readonly string[] => this.#needs.get(id)?.[kind] ?? [];
    const components = componentsOf(new Map([...edges].map(([id, ids]) => [id, [...ids, ...derivedOf(id)]])));
    return new Map(
      [...edges].map(([id, ids]) => {
        const isCyclic = (other: string): boolean => components.get(other) === components.get(id);
        const kept = new Set([...ids, ...derivedOf(id).filter((other) => !isCyclic(other))]);
        const dropped = derivedOf(id).filter((other) => !kept.has(other));
        if (dropped.length > 0)
          this.warnings.push(`${describe(id, namesText(dropped, MAX_LISTED))}, because that would form a cycle`);
        return [id, [...kept]];
      }),
    );
  }

  #isWithinLimits({ at, id }: Issue, depth: number): boolean {
    if (depth <= MAX_IMPORT_DEPTH && this.#steps <= MAX_STEPS) return true;
    const message =
      depth > MAX_IMPORT_DEPTH
        ? `${quoted(id)} exceeds the limit of ${MAX_IMPORT_DEPTH} levels of parents; flatten the hierarchy`
        : `the open issues exceed the limit of ${MAX_STEPS} dependencies, including inherited ones; export fewer issues`;
    this.#problems.push({ at, message });
    return false;
  }

  #blockersOf(issue: Issue): Blockers {
    const known = this.#blockers.get(issue);
    if (known !== undefined) return known;
    const ids = new Set<string>();
    let reason: Reason | undefined;
    for (const dependency of issue.dependencies) {
      if (this.#steps > MAX_STEPS) break;
      const effect = this.#effectOf(issue, dependency);
      if ('why' in effect) reason ??= effect;
      else for (const { id } of effect) ids.add(id);
    }
    this.#blockers.set(issue, { ids, reason });
    return { ids, reason };
  }

  /** The issues that one dependency waits for, or the reason why tasks cannot express it. */
  #effectOf(issue: Issue, { depends_on_id: id, metadata, type }: Dependency): Reason | readonly Issue[] {
    if (!['blocks', 'conditional-blocks', 'waits-for'].includes(type)) return [];
    const target = this.#issues.get(id);
    if (target === undefined) return this.#missing(issue, id) ?? [];
    if (type === 'waits-for') return this.#awaited(issue, id, metadata);
    if (type === 'blocks') return isResolved(target) ? [] : [target];
    if (!isResolved(target)) return { why: `applies only if ${id} fails` };
    this.warnings.push(`${issue.id} applies only if ${id} failed; as in bd ready, it suffices that ${id} is closed`);
    return [];
  }

  /** Issues of other projects do not block in beads. One of this project may be a gate or wisp that the export omits. */
  #missing(issue: Issue, id: string): Reason | undefined {
    const prefixOf = (one: string): string => one.slice(0, one.indexOf('-') + 1);
    if (!id.startsWith('external:') && prefixOf(id) === prefixOf(issue.id)) {
      return { why: `depends on ${id}, which is not in this export`, remedy: 'bd export --all -o FILE' };
    }
    this.warnings.push(`${issue.id} depends on ${id} in another project; as in bd ready, it does not wait for that`);
    return undefined;
  }

  #awaited(issue: Issue, parent: string, metadata: unknown): readonly Issue[] {
    const children = this.childrenOf(parent);
    this.#steps += children.length;
    const open = children.filter((child) => !isResolved(child));
    if (gateOf(metadata) !== 'any-children') return open;
    if (children.some(({ status }) => status === 'closed')) return [];
    if (open.length > 1) this.warnings.push(`${issue.id} waits for any child of ${parent}; its task waits for all`);
    return open;
  }
}

/** The metadata of a dependency is a JSON object in a string. */
function gateOf(metadata: unknown): unknown {
  const value = typeof metadata === 'string' ? parseJson(metadata) : metadata;
  return (value as { readonly gate?: unknown } | null | undefined)?.gate;
}
