/** Follows the runs of a project and their swarms, and connects each page to the run that it displays. */
import { existsSync, statSync } from 'node:fs';
import { ifSwarmError, messageOf, orElse } from '#base/errors/errors.ts';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import { systemClock } from '#base/time/clock.ts';
import { present } from '#base/values/present.ts';
import type { RunJson } from '#domain/run/run.ts';
import { readItemOffers } from '#runs/inspect/item-offers.ts';
import { runTitleOf } from '#runs/inspect/run-title.ts';
import { Project } from '#runs/project/project.ts';
import type { NamedRun, Run } from '#runs/project/run.ts';
import type { RunContext } from '#runs/record/context.ts';
import { type RunSettings, settingsOf } from '#runs/record/settings.ts';
import { isUp, loneRunOf, swarmFolders } from '#swarm/data-dir/discovery.ts';
import { hostOf } from '#swarm/data-dir/run-folder.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import type { Notice } from '#swarm/port.ts';
import { isTransient } from './board.ts';
import { coalesce } from './coalesce.ts';
import type { LineStream } from './line-stream.ts';
import { chooseRun, defaultEntryOf, entryOf, type Listing } from './run-list.ts';
import { type RunPlace, RunView, type ShownRun } from './run-view.ts';
import type { RunEntry } from './wire.ts';

/** The name of the default run in URLs. The id of a run always ends with its start time. */
const DEFAULT_RUN = 'default';

/** The runs that the routes can address. `name` is that of a run or `default`; undefined selects the board's default. */
export interface ShownRuns {
  /** @throws SwarmError UNKNOWN_RUN */
  find(name: string | undefined): Promise<ShownRun>;
  /** Streams the cards of `run`, which `name` has selected. Without a name, the stream follows the board's default. */
  open(stream: LineStream, run: ShownRun, name: string | undefined): void;
  /** Lists the runs again, and updates all pages. */
  refresh(): Promise<void>;
}

interface ProjectOptions {
  readonly context: RunContext;
  /** The name of the project, for display. */
  readonly name: string;
  /** The user's checkout; undefined outside a repository. */
  readonly repository: string | undefined;
  /** The forge of the runs that name none. */
  readonly forge?: RunEntry['forge'];
  /** A swarm that responds although none of its processes is visible, as in a container that shares its directory. */
  readonly unseen: SwarmFolder | undefined;
  /** Receives the notices of `BoardRuns.metered`. */
  onNotice(notice: Notice): void;
  onTrouble(error: unknown): void;
}

interface Page {
  readonly stream: LineStream;
  unsubscribe(): void;
}

/** How often the locks in the state directory are checked. This connects to nothing. */
const TICK_MS = 1_000;
/** How often the runs are listed while a page is open and a swarm is up. Private swarms send the board no notices. */
const LIST_MS = 5_000;
/** A run that nobody displays is dropped from memory after this time. */
const KEEP_MS = 60_000;

export class BoardRuns implements ShownRuns {
  readonly #options: ProjectOptions;
  readonly #default: RunView;
  readonly #views = new Map<string, { readonly view: RunView; usedAt: number }>();
  /** The pages that follow the board's default. */
  readonly #followers = new Set<Page>();
  #runs: readonly NamedRun[] = [];
  /** The settings of each run as they were first read, by key. */
  #settings: ReadonlyMap<string, RunSettings | undefined> = new Map();
  /** The result of `runTitleOf` for each run, by key. */
  #titles: ReadonlyMap<string, string | null | undefined> = new Map();
  /** One for each swarm. */
  #defaultRuns: readonly Run[] = [];
  #listing: Listing | undefined;
  #shown: RunView;
  #pinned: string | undefined;
  /** The state directory as of the start of the latest listing; undefined if a notice has outdated that. */
  #stamp: string | undefined;
  #listedAt = Number.NEGATIVE_INFINITY;
  /** The latest listing that a change has caused. Requests wait for it. */
  #updated: Promise<void> = Promise.resolve();
  /** Why the latest listing failed; undefined if it succeeded. */
  #failure: unknown;
  #cancelTick: (() => void) | undefined;
  #isClosed = false;

  constructor(options: ProjectOptions) {
    this.#options = options;
    this.#default = this.#createView(null);
    this.#shown = this.#default;
  }

  /** Starts following. `run` is always shown by default. @throws SwarmError UNKNOWN_RUN */
  async start(run: string | undefined): Promise<void> {
    if (run !== undefined) this.#pinned = await this.#idOf(run);
    this.#tick();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancelTick?.();
    await Promise.all(this.#all().map((view) => view.close()));
  }

  /** The run whose swarm is measured: the project's swarm, unless only a private one is up. */
  get metered(): RunView {
    return this.#default.live === undefined && this.#shown.live !== undefined ? this.#shown : this.#default;
  }

  async find(name: string | undefined): Promise<RunView> {
    await this.#update();
    if (name === undefined) return this.#shown;
    if (name === DEFAULT_RUN) return this.#default;
    const isListed = (): boolean => this.#runs.some(({ id }) => id === name);
    if (!isListed()) await this.refresh();
    // An outdated list cannot tell that a run does not exist.
    if (this.#failure !== undefined && !isListed()) throw this.#failure;
    const view = this.#viewOf(isListed() ? name : await this.#idOf(name));
    const isLoaded = view.board.foot.runs.length > 0;
    if (!isLoaded) await this.refresh();
    return view;
  }

  open(stream: LineStream, run: ShownRun, name: string | undefined): void {
    const page: Page = { stream, unsubscribe: (name === undefined ? this.#shown : run).board.open(stream) };
    if (name === undefined) this.#followers.add(page);
    stream.onClosed(() => {
      page.unsubscribe();
      this.#followers.delete(page);
    });
  }

  readonly refresh = coalesce(async (): Promise<void> => {
    if (this.#isClosed) return;
    this.#listedAt = systemClock.now();
    try {
      this.#stamp = stampOf(this.#options.context.project);
      await this.#list();
      this.#failure = undefined;
    } catch (error) {
      this.#report(error);
    }
    // Without a listing the default run still shows why: its swarm has no quorum, for example.
    await this.#show().catch((error: unknown) => this.#report(error));
  });

  /** Lists the runs again if anything has changed. */
  #update(): Promise<void> {
    try {
      const stamp = stampOf(this.#options.context.project);
      if (stamp === this.#stamp) return this.#updated;
      this.#stamp = stamp;
      this.#updated = this.refresh();
    } catch (error) {
      this.#report(error);
    }
    return this.#updated;
  }

  #tick(): void {
    const now = systemClock.now();
    this.#cancelTick = systemClock.setTimer(now + TICK_MS, () => {
      try {
        this.#tick();
      } catch (error) {
        this.#report(error);
      }
    });
    const isWatched = this.#all().some(({ board }) => board.isInUse);
    const mayChange = this.#failure !== undefined || this.#defaultRuns.some(({ folder }) => this.#isUp(folder));
    for (const view of this.#all()) if (view.folder !== undefined && !this.#isUp(view.folder)) view.disconnect();
    void this.#update();
    if (isWatched && mayChange && now - this.#listedAt >= LIST_MS) void this.refresh();
    for (const [id, kept] of this.#views) {
      if (kept.view === this.#shown || kept.view.board.isInUse) kept.usedAt = now;
      else if (now - kept.usedAt >= KEEP_MS) this.#drop(id);
    }
  }

  async #idOf(name: string): Promise<string> {
    return (await new Project(this.#options.context).run(name)).record.id;
  }

  async #list(): Promise<void> {
    const project = new Project(this.#options.context);
    this.#defaultRuns = project.defaultRuns();
    const runs = await project.runs();
    const titles = new Map<string, string | null | undefined>();
    for (const run of runs) {
      const known = this.#titles.get(run.record.key);
      titles.set(run.record.key, known === undefined ? await runTitleOf(run).catch(ifSwarmError) : known);
    }
    this.#runs = runs;
    this.#titles = titles;
  }

  async #show(): Promise<void> {
    if (this.#isClosed) return;
    const home = this.#defaultPlace();
    const runs = this.#runs.map(({ record }) => record);
    const listing = { runs, isServing: home.run !== undefined && home.isUp && isServing(home.run.folder) };
    const previous = this.#listing && { ...this.#listing, shown: this.#shown.runId };
    const id = runs.find((run) => run.id === this.#pinned)?.id ?? chooseRun(listing, previous);
    const shown = id === null ? this.#default : this.#viewOf(id);
    const places = this.#placesOfRuns().set(this.#default, home);
    // Cards first, so that a page never shows the end of a run with the cards from before it.
    await Promise.all([...places].map(([view, place]) => view.moveTo(place)));
    await this.#showItemOffers(places);
    this.#listing = listing;
    this.#settings = new Map(runs.map((run) => [run.key, this.#settingsOf(run)]));
    const entries = runs.map((run) => {
      const { defaults, startKeys, worktrees } = this.#settings.get(run.key) ?? {};
      const forge = worktrees?.pullRequest?.forge ?? startKeys?.forge ?? this.#options.forge;
      return { ...entryOf(run, defaults?.goal, this.#titles.get(run.key)), ...present({ forge }) };
    });
    const defaultEntry = defaultEntryOf(listing, this.#default.board.cards.all());
    const isUsed = listing.isServing || runs.length === 0 || defaultEntry.total > 0;
    for (const [view, { run }] of places) {
      view.board.showRuns(isUsed || view === this.#default ? [defaultEntry, ...entries] : entries, run?.record);
    }
    this.#switchTo(shown);
    for (const runId of this.#views.keys()) if (!runs.some((run) => run.id === runId)) this.#drop(runId);
  }

  async #showItemOffers(places: ReadonlyMap<RunView, RunPlace>): Promise<void> {
    for (const [view, { run }] of places)
      if (run?.record?.goal?.items) view.board.showItemOffers(await readItemOffers(run.record, this.#runs));
  }

  #placesOfRuns(): Map<RunView, RunPlace> {
    const places = new Map<RunView, RunPlace>();
    for (const run of this.#runs) {
      const view = this.#views.get(run.record.id)?.view;
      if (view !== undefined) places.set(view, { run, isUp: run.kind !== 'archive' && this.#isUp(run.folder) });
    }
    return places;
  }

  #switchTo(view: RunView): void {
    if (view === this.#shown) return;
    this.#shown = view;
    for (const page of this.#followers) {
      page.unsubscribe();
      page.unsubscribe = view.board.open(page.stream);
    }
  }

  /** A run whose settings cannot be read is still listed. */
  #settingsOf(run: RunJson): RunSettings | undefined {
    if (this.#settings.has(run.key)) return this.#settings.get(run.key);
    return orElse(() => settingsOf(this.#options.context.project, run), ifSwarmError);
  }

  /** The project's swarm. */
  #defaultPlace(): RunPlace {
    const up = this.#defaultRuns.find(({ folder }) => this.#isUp(folder));
    return { run: up ?? this.#defaultRuns[0], isUp: up !== undefined };
  }

  #isUp(folder: SwarmFolder): boolean {
    return folder.root === this.#options.unseen?.root || isUp(folder);
  }

  #all(): readonly RunView[] {
    return [this.#default, ...[...this.#views.values()].map(({ view }) => view)];
  }

  #viewOf(id: string): RunView {
    const view = this.#views.get(id)?.view ?? this.#createView(id);
    this.#views.set(id, { view, usedAt: systemClock.now() });
    return view;
  }

  #drop(id: string): void {
    void this.#views.get(id)?.view.close();
    this.#views.delete(id);
  }

  #createView(runId: string | null): RunView {
    const { context, name, onNotice, onTrouble, repository } = this.#options;
    const view: RunView = new RunView({
      context,
      name,
      repository,
      runId,
      onTrouble,
      onChange: (change) => {
        if (change.type !== 'resync' && view === this.metered) onNotice(change);
        if (change.type === 'resync' || (change.type === 'applied' && changesList(change))) this.#stamp = undefined;
      },
    });
    return view;
  }

  /** Reports a lasting error once. Pages keep the last known state. */
  #report(error: unknown): void {
    const isRepeated = this.#failure !== undefined && messageOf(this.#failure) === messageOf(error);
    this.#failure = error;
    if (!isRepeated && !isTransient(error) && !this.#isClosed) this.#options.onTrouble(error);
  }
}

/** Whether `up` or Claude Code started the swarm, which is up. */
function isServing(folder: SwarmFolder): boolean {
  return loneRunOf(folder) === undefined && !existsSync(folder.implicit);
}

function changesList({ events, tasks }: Extract<Notice, { readonly type: 'applied' }>): boolean {
  const affectsGoal = tasks.some(({ role }) => role !== undefined);
  return events.some((event) => {
    if (event.type !== 'task') return event.type === 'run';
    return affectsGoal || [event.from, event.to].some((state) => state === 'parked' || state === 'failed');
  });
}

/**
 * Changes whenever a swarm or the host of a run starts or stops. The modification times reveal one that did both since the
 * last call, because taking a lock creates a file.
 */
function stampOf(project: ProjectFolder): string {
  const changedAt = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  const stamps = swarmFolders(project).map((folder) => {
    const { root, supervisor } = folder;
    return [root, isUp(folder), hostOf(folder), changedAt(root), changedAt(supervisor)];
  });
  return JSON.stringify([changedAt(project.runs), stamps]);
}
