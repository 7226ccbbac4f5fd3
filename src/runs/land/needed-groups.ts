/** Finds the smallest sets of work groups that pass `verify` without the others, with few runs of it. */

import { listText } from '#base/values/text.ts';
import type { Rewrite } from '#domain/commands/queue-command.ts';
import type { ItemPull } from '#domain/item/pulls.ts';
import type { WorkGroup } from './work-groups.ts';

/** The verified copies of a group's commits that its pull request lacks, or why there are none. */
export type GroupTrial = { readonly copies: readonly Rewrite[] } | { readonly failure: string };

export interface TrialPort {
  /** The commits on which a new branch may start, the best first. */
  readonly starts: readonly string[];
  /** `commits`, and those whose lines they build on. */
  withChangedLines(commits: readonly string[]): Promise<readonly string[]>;
  /** Copies and verifies a group: on the branch of its only pull request, or else on `start`. */
  tryGroup(group: WorkGroup, start: string): Promise<GroupTrial>;
  /** Tries several groups at a time on the first start, as far as that is safe. A failure there is not final. */
  tryTogether(groups: readonly WorkGroup[], onTrial: (at: number, trial: GroupTrial) => Promise<void>): Promise<void>;
}

/** A sentence that says why groups share a pull request. */
interface Reason {
  readonly text: string;
  /** The branch of the pull request that was opened with it, if there is one. */
  readonly statedIn?: string;
}

/** A group with the outcome of its last trial. `reasons` say why it consists of several. */
interface TriedGroup extends WorkGroup {
  readonly trial?: GroupTrial;
  readonly start?: string;
  readonly reasons?: readonly Reason[];
  /** Pull requests that were opened before the group was known to need their work, which moves to its own. */
  readonly replaces?: readonly ItemPull[];
}

/** A group that has passed. */
export type PlacedGroup = TriedGroup & { readonly trial: { readonly copies: readonly Rewrite[] } };

/** Opens the pull request of a group, and returns its record. */
type Propose = (group: PlacedGroup) => Promise<ItemPull>;

const MAX_NAMED = 10;

/**
 * Proposes each new set of groups that are known to belong together as soon as it passes. Then joins each other due group
 * with those that it needs, and returns these. A failure costs the others nothing.
 */
export async function settleGroups(
  given: readonly WorkGroup[],
  port: TrialPort,
  propose: Propose,
): Promise<readonly TriedGroup[]> {
  const search = new Search(given, port);
  await search.proposeNewSets(propose);
  const due = search.groups.filter(({ isDue }) => isDue);
  for (const start of port.starts) for (const group of due) await search.placeWithOthers(group, start);
  return search.groups.filter(({ isDue }) => isDue);
}

/** Groups that share a pull request, and why. */
interface GroupSet {
  readonly members: readonly TriedGroup[];
  readonly reasons: readonly Reason[];
}

class Search {
  groups: readonly TriedGroup[];
  readonly #port: TrialPort;
  readonly #trials = new Map<string, GroupTrial>();
  /** The pull requests that this search has opened, oldest first. */
  readonly #opened: ItemPull[] = [];

  constructor(groups: readonly WorkGroup[], port: TrialPort) {
    this.groups = groups;
    this.#port = port;
  }

  async proposeNewSets(propose: Propose): Promise<void> {
    const [start = ''] = this.#port.starts;
    const sets = await this.#listNewSets();
    const left = new Map(sets.entries());
    const onTrial = async (at: number, trial: GroupTrial): Promise<void> => {
      const set = left.get(at);
      if (set === undefined || 'failure' in trial) return;
      left.delete(at);
      const group = { ...join(set.members), reasons: set.reasons, start, trial };
      const pull = await propose(group);
      this.#opened.push(pull);
      const reasons = set.reasons.map(({ text }) => ({ text, statedIn: pull.branch }));
      this.#replace(set.members, { ...group, isDue: false, pulls: [pull], reasons });
    };
    await this.#port.tryTogether(
      sets.map(({ members }) => join(members)),
      onTrial,
    );
    for (const [at, { members }] of left) await onTrial(at, await this.#tryMembers(members, start));
  }

  /** Each due group with all that it is known to need or to be needed by, if none has a pull request or an obstacle. */
  async #listNewSets(): Promise<readonly GroupSet[]> {
    let sets: readonly GroupSet[] = [];
    for (const group of this.groups.filter(({ isDue }) => isDue)) {
      const known = await this.#close([group]);
      const joined = sets.filter((set) => set.members.some((one) => known.includes(one)));
      const members = [...new Set([...known, ...joined.flatMap((set) => set.members)])];
      const reasons = [...joined.flatMap((set) => set.reasons), ...explainKnown(group, known.slice(1))];
      sets = [...sets.filter((set) => !joined.includes(set)), { members, reasons }];
    }
    return sets.filter(({ members }) => members.every(({ obstacle, pulls }) => !obstacle && pulls.length === 0));
  }

  async placeWithOthers({ commits: [first = ''] }: WorkGroup, start: string): Promise<void> {
    const group = this.groups.find(({ commits }) => commits.includes(first));
    if (group === undefined || isPlaced(group)) return;
    const neighbours = await this.#close([group]);
    const needed = await this.#findNeeded(neighbours, start);
    const members = await this.#close(needed ?? neighbours);
    const joined = this.#join(members);
    const urls = joined.pulls.flatMap((pull) => (group.pulls.includes(pull) ? [] : (pull.url ?? pull.branch)));
    const isApart = urls.length > 0 && (joined.pulls.length > 1 || group.undoesMerged);
    const trial = isApart
      ? { failure: `it needs the work of ${urls.join(' and ')}; merge ${urls.length > 1 ? 'those' : 'that'} first` }
      : await this.#tryMembers(members, start);
    if ('failure' in trial) return this.#replace([group], { trial, ...group });
    const added = members.filter((one) => !neighbours.includes(one));
    const reasons = [
      ...members.flatMap((one) => one.reasons ?? []),
      ...explainKnown(group, neighbours.slice(1)),
      ...explain(group, 'fails verify without', added),
    ];
    this.#replace(members, { ...joined, reasons, start, trial });
  }

  /** `known` and as few other groups as it takes to pass; undefined if none help. */
  async #findNeeded(known: readonly TriedGroup[], start: string): Promise<readonly TriedGroup[] | undefined> {
    if (known.some(({ obstacle }) => obstacle !== undefined)) return undefined;
    let [needed, pool] = [known, await this.#listCandidates(known)];
    const passesWith = async (count: number): Promise<boolean> =>
      'copies' in (await this.#tryMembers(await this.#close([...needed, ...pool.slice(0, count)]), start));
    while (!(await passesWith(0))) {
      const count = await findLeast(passesWith, [Math.min(1, pool.length), pool.filter(isPlaced).length, pool.length]);
      if (count === undefined) return undefined;
      [needed, pool] = [[...needed, ...pool.slice(count - 1, count)], pool.slice(0, count - 1)];
    }
    return needed;
  }

  /** The groups that `known` may need: first those that have passed, then those of the same task, then the nearest before it. */
  async #listCandidates(known: readonly TriedGroup[]): Promise<readonly TriedGroup[]> {
    const tasks = known.flatMap((one) => one.tasks);
    const own = this.groups.findIndex((one) => known.includes(one));
    const found: { readonly group: TriedGroup; readonly rank: number }[] = [];
    for (const [at, group] of this.groups.entries()) {
      if (known.includes(group) || (await this.#close([group])).some(({ obstacle }) => obstacle)) continue;
      const tier = (isPlaced(group) ? 0 : 2) + (group.tasks.some((task) => tasks.includes(task)) ? 0 : 1);
      found.push({ group, rank: tier * this.groups.length + (at < own ? own - at : at) });
    }
    return found.sort((one, other) => one.rank - other.rank).map(({ group }) => group);
  }

  /** `members`, followed by the groups that they are said to need, and those whose lines they build on. */
  async #close(members: readonly TriedGroup[]): Promise<readonly TriedGroup[]> {
    const built = await this.#port.withChangedLines(members.flatMap(({ commits }) => commits));
    const needed = [...members.flatMap(({ needs }) => needs), ...built];
    const added = this.groups.filter((one) => !members.includes(one) && one.commits.some((id) => needed.includes(id)));
    return added.length === 0 ? members : this.#close([...members, ...added]);
  }

  async #tryMembers(members: readonly TriedGroup[], start: string): Promise<GroupTrial> {
    const barred = members.find(({ obstacle }) => obstacle !== undefined);
    if (barred === members[0]) return { failure: `it ${barred?.obstacle}` };
    if (barred !== undefined) return { failure: `it needs ${nameGroups([barred])}, which ${barred.obstacle}` };
    const group = this.#join(members);
    const key = `${group.pulls.length === 1 ? '' : start} ${group.commits.toSorted().join()}`;
    const trial = this.#trials.get(key) ?? (await this.#port.tryGroup(group, start));
    this.#trials.set(key, trial);
    return trial;
  }

  /** `members` as one group. Of the pull requests that this search has opened it keeps the latest, unless it has an older one. */
  #join(members: readonly TriedGroup[]): TriedGroup {
    const group = join(members);
    const opened = this.#opened.filter((pull) => group.pulls.includes(pull));
    const moved = opened.length === group.pulls.length ? opened.slice(0, -1) : opened;
    const replaces = [...members.flatMap((one) => one.replaces ?? []), ...moved];
    return { ...group, pulls: group.pulls.filter((pull) => !moved.includes(pull)), replaces };
  }

  /** Puts `group` in the place of the first of `members`. */
  #replace(members: readonly TriedGroup[], group: TriedGroup): void {
    const first = this.groups.find((one) => members.includes(one));
    this.groups = this.groups.flatMap((one) => (one === first ? group : members.includes(one) ? [] : one));
  }
}

/** The least count that `passes`, which 0 does not. It bisects below the first of `guesses` that passes; undefined if none does. */
async function findLeast(
  passes: (count: number) => Promise<boolean>,
  guesses: readonly number[],
): Promise<number | undefined> {
  let [failing, passing] = [0, Number.POSITIVE_INFINITY];
  const narrow = async (count: number): Promise<void> => {
    if (await passes(count)) passing = count;
    else failing = count;
  };
  for (const guess of guesses) if (guess > failing && guess < passing) await narrow(guess);
  if (!Number.isFinite(passing)) return undefined;
  while (passing - failing > 1) await narrow(Math.floor((failing + passing) / 2));
  return passing;
}

/** Says why `group` is proposed with `others`, which were known without a trial. */
function explainKnown(group: WorkGroup, others: readonly WorkGroup[]): readonly Reason[] {
  const needed = others.filter(({ commits }) => commits.some((id) => group.needs.includes(id)));
  const rest = others.filter((one) => !needed.includes(one));
  return [...explain(group, 'needs', needed), ...explain(group, 'builds on lines of', rest)];
}

function explain(group: WorkGroup, cause: string, others: readonly WorkGroup[]): readonly Reason[] {
  return others.length === 0 ? [] : [{ text: `${nameGroups([group])} ${cause} ${nameGroups(others)}.` }];
}

export function isPlaced(group: TriedGroup): group is PlacedGroup {
  return group.trial !== undefined && 'copies' in group.trial;
}

function join(members: readonly WorkGroup[]): WorkGroup {
  const all = <Key extends 'commits' | 'names' | 'needs' | 'pulls' | 'tasks'>(key: Key) =>
    members.toReversed().flatMap<WorkGroup[Key][number]>((one) => one[key]);
  const work = { names: all('names'), commits: all('commits'), needs: all('needs'), tasks: all('tasks') };
  return { ...work, pulls: all('pulls'), isDue: true };
}

export function nameGroups(groups: readonly WorkGroup[]): string {
  return listText(
    groups.flatMap(({ names }) => names),
    MAX_NAMED,
  );
}
