import { isId } from '#base/values/ids.ts';
import { type RaftConfigOverrides, raftConfig } from '#consensus/raft/config.ts';
import { Cluster } from './cluster.ts';
import type { InitialDisk } from './controlled-disk.ts';
import type { Output } from './output.ts';
import { ScenarioError } from './parser.ts';
import type { Words } from './words.ts';

type Setting = Readonly<Record<string, string | number | boolean>>;

interface Members {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly nonmembers: readonly string[];
}

/**
 * The commands that set up a cluster, before all others:
 *
 * - `cluster NODE… [learners NODE…] [nonmembers NODE…]`: nonmembers run, but are in no configuration yet
 * - `config [NODE] KEY=VALUE…`: see `RaftConfig`; for all nodes or for one
 * - `log NODE = TERM… [at term TERM]`: what its disk holds
 * - `seed NUMBER`: of the random numbers; default 1
 */
export class Setup {
  #members: Members = { voters: [], learners: [], nonmembers: [] };
  #seed = 1;
  #config: Setting = {};
  readonly #configs = new Map<string, Setting>();
  readonly #initialDisks = new Map<string, InitialDisk>();

  /** Runs `command` if it is a setup command. Returns whether it is. */
  take(command: string, words: Words): boolean {
    switch (command) {
      case 'cluster':
        this.#takeMembers(words);
        return true;
      case 'config':
        this.#takeConfig(words);
        return true;
      case 'log':
        this.#takeLog(words);
        return true;
      case 'seed':
        this.#seed = words.takeNumber('a seed');
        return true;
      default:
        return false;
    }
  }

  /** @throws ScenarioError without voters. */
  createCluster(output: Output): Cluster {
    if (this.#members.voters.length === 0) throw new ScenarioError('no voters: start with cluster NODE…');
    return new Cluster({
      ...this.#members,
      seed: this.#seed,
      configOf: (name) => raftConfig({ ...this.#config, ...this.#configs.get(name) } as RaftConfigOverrides),
      initialDiskOf: (name) => this.#initialDisks.get(name),
      output,
    });
  }

  #takeMembers(words: Words): void {
    const groups = { voters: [] as string[], learners: [] as string[], nonmembers: [] as string[] };
    let group = groups.voters;
    while (!words.isEmpty) {
      const word = words.take('a node');
      if (word === 'learners' || word === 'nonmembers') group = groups[word];
      else if (isId(word)) group.push(word);
      else throw new ScenarioError(`${word} is not a valid node name`);
    }
    this.#members = groups;
  }

  #takeConfig(words: Words): void {
    const node = words.next?.includes('=') === true ? undefined : this.#takeMember(words);
    const setting: Record<string, string | number | boolean> = {};
    while (!words.isEmpty) {
      const word = words.take('KEY=VALUE');
      const [, key, value] = /^(\w+)=(.+)$/.exec(word) ?? [];
      if (key === undefined || value === undefined) throw new ScenarioError(`${word} is not KEY=VALUE`);
      setting[key] = settingOf(value);
    }
    if (node === undefined) this.#config = setting;
    else this.#configs.set(node, setting);
  }

  #takeLog(words: Words): void {
    const node = this.#takeMember(words);
    words.takeOf(['=']);
    const log: number[] = [];
    while (!words.isEmpty && words.next !== 'at') log.push(words.takeNumber('the term of an entry'));
    let term = log.at(-1) ?? 0;
    if (words.takeIf('at')) {
      words.takeOf(['term']);
      term = words.takeNumber('the term of the node');
    }
    this.#initialDisks.set(node, { log, term });
  }

  #takeMember(words: Words): string {
    const name = words.take('a node');
    const { voters, learners, nonmembers } = this.#members;
    if ([...voters, ...learners, ...nonmembers].includes(name)) return name;
    throw new ScenarioError(`there is no node ${name}`);
  }
}

function settingOf(text: string): string | number | boolean {
  if (text === 'true' || text === 'false') return text === 'true';
  return /^\d+$/.test(text) ? Number(text) : text;
}
