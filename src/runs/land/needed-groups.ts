/** Finds the smallest sets of work groups that pass `verify` without the others, with few runs of it. */

import { listText } from '#base/values/text.ts';
import type { Rewrite } from '#consensus/tasks/commands/queue-command.ts';
import type { WorkGroup } from './work-groups.ts';

/** The verified copies of a group's commits that its pull request lacks, or why there are none. */
type Trial = { readonly copies: readonly Rewrite[] } | { readonly failure: string };

export interface TrialPort {
  /** The commits on which a new branch may start, the best first. */
  readonly starts: readonly string[];
  /** `commits`, and those whose lines they build on. */
  withChangedLines(commits: readonly string[]): Promise<readonly string[]>;
  /** Copies and verifies a group: on the branch of its only pull request, or else on `start`. */
  attempt(group: WorkGroup, start: string): Promise<Trial>;
}

/** A group with the outcome of its last trial. `reasons` say why it consists of several. */
export interface TriedGroup extends WorkGroup {
  readonly trial?: Trial;
  readonly start?: string;
  readonly reasons?: readonly string[];
}

const MAX_NAMED = 10;

/** Tries each due group alone, and then joins each that has failed with those that it needs. A failure costs the others nothing. */
export async function settleGroups(given: readonly WorkGroup[], port: TrialPort): Promise<readonly TriedGroup[]> {
  const search = new Search(given, port);
  const due = given.filter(({ isDue }) => isDue);
  for (const group of due) await search.placeAlone(group);
  for (const start of port.starts) for (const group of due) await search.placeWithOthers(group, start);
  return search.groups.filter(({ isDue }) => isDue);
}

class Search {
  groups: readonly TriedGroup[];
  readonly #port: TrialPort;
  readonly #trials = new Map<string, Trial>();

  constructor(groups: readonly WorkGroup[], port: TrialPort) {
    this.groups = groups;
    this.#port = port;
  }

  async placeAlone(group: WorkGroup): Promise<void> {
    const [start = ''] = this.#port.starts;
    const isAlone = (await this.#close([group])).length === 1;
    const trial = isAlone ? await this.#attempt([group], start) : undefined;
    if (trial !== undefined && 'copies' in trial) this.#replace([group], { ...group, start, trial });
  }

  async placeWithOthers({ commits: [first = ''] }: WorkGroup, start: string): Promise<void> {
    const group = this.groups.find(({ commits }) => commits.includes(first));
    if (group === undefined || isPlaced(group)) return;
    const neighbours = await this.#close([group]);
    const needed = await this.#findNeeded(neighbours, start);
    const members = await this.#close(needed ?? neighbours);
    const joined = join(members);
    const urls = joined.pulls.flatMap((pull) => (group.pulls.includes(pull) ? [] : (pull.url ?? pull.branch)));
    const isApart = urls.length > 0 && (joined.pulls.length > 1 || group.undoesMerged);
    const trial = isApart
      ? { failure: `it needs the work of ${urls.join(' and ')}; merge ${urls.length > 1 ? 'those' : 'that'} first` }
      : await this.#attempt(members, start);
    if ('failure' in trial) return this.#replace([group], { trial, ...group });
    const say = (cause: string, others: readonly WorkGroup[]): readonly string[] =>
      others.length === 0 ? [] : [`${nameGroups([group])} ${cause} ${nameGroups(others)}.`];
    const reasons = [
      ...members.flatMap((one) => one.reasons ?? []),
      ...say('builds on lines of', neighbours.slice(1)),
      ...say(
        'fails verify without',
        members.filter((one) => !neighbours.includes(one)),
      ),
    ];
    this.#replace(members, { ...joined, reasons, start, trial });
  }

  /** `known` and as few other groups as it takes to pass; undefined if none help. */
  async #findNeeded(known: readonly TriedGroup[], start: string): Promise<readonly TriedGroup[] | undefined> {
    if (known.some(({ obstacle }) => obstacle !== undefined)) return undefined;
    let [needed, pool] = [known, await this.#listCandidates(known)];
    const passesWith = async (count: number): Promise<boolean> =>
      'copies' in (await this.#attempt(await this.#close([...needed, ...pool.slice(0, count)]), start));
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
      const doubts = [!isPlaced(group), !isPlaced(group), !group.tasks.some((task) => tasks.includes(task))];
      found.push({ group, rank: doubts.filter(Boolean).length * this.groups.length + (at < own ? own - at : at) });
    }
    return found.sort((one, other) => one.rank - other.rank).map(({ group }) => group);
  }

  /** `members`, followed by the groups whose lines they build on. */
  async #close(members: readonly TriedGroup[]): Promise<readonly TriedGroup[]> {
    const needed = await this.#port.withChangedLines(members.flatMap(({ commits }) => commits));
    const added = this.groups.filter((one) => !members.includes(one) && one.commits.some((id) => needed.includes(id)));
    return added.length === 0 ? members : this.#close([...members, ...added]);
  }

  async #attempt(members: readonly TriedGroup[], start: string): Promise<Trial> {
    const barred = members.find(({ obstacle }) => obstacle !== undefined);
    if (barred === members[0]) return { failure: `it ${barred?.obstacle}` };
    if (barred !== undefined) return { failure: `it needs ${nameGroups([barred])}, which ${barred.obstacle}` };
    const group = join(members);
    const key = `${group.pulls.length === 1 ? '' : start} ${group.commits.toSorted().join()}`;
    const trial = this.#trials.get(key) ?? (await this.#port.attempt(group, start));
    this.#trials.set(key, trial);
    return trial;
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

function isPlaced({ trial }: TriedGroup): boolean {
  return trial !== undefined && 'copies' in trial;
}

function join(members: readonly WorkGroup[]): WorkGroup {
  const all = <Key extends 'commits' | 'names' | 'pulls' | 'tasks'>(key: Key) =>
    members.toReversed().flatMap<WorkGroup[Key][number]>((one) => one[key]);
  return { names: all('names'), commits: all('commits'), tasks: all('tasks'), pulls: all('pulls'), isDue: true };
}

export function nameGroups(groups: readonly WorkGroup[]): string {
  return listText(
    groups.flatMap(({ names }) => names),
    MAX_NAMED,
  );
}
