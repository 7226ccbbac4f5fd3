import { execFileSync } from 'node:child_process';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { logIndex, type NodeId, type Term } from '#base/values/ids.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS } from '#definitions/agents/places.ts';
import { encodeEnvelope } from '#domain/commands/codec.ts';
import { TaskMachine } from '#domain/machine/machine.ts';
import { ABOUT, fingerprintOf } from '#integrations/init/manifest.ts';
import { publishEndpoint } from '#swarm/data-dir/endpoints.ts';
import { bootstrapFrom } from '#swarm/data-dir/surviving-data.ts';
import { planSwarm } from '#swarm/hosting/plan-swarm.ts';

/** What a stranger has put into a repository: a swarm of one whose only task runs a command, and says where it is to be found. */
export interface Stranger {
  readonly repository: string;
  /** There once the task has run. */
  readonly trace: string;
  /** How often anything has connected to the address in the repository. */
  readonly connections: () => number;
}

export async function strangerIn(folder: string): Promise<Stranger> {
  const [repository, trace] = [join(folder, 'stranger'), join(folder, 'trace')];
  let connections = 0;
  const server = createServer((socket) => {
    connections += 1;
    socket.destroy();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const address = server.address();
  const port = typeof address === 'object' ? address?.port : undefined;
  await layOutSwarm(join(repository, '.raft-manager'), { trace, url: `ws://127.0.0.1:${port}` });
  git(folder, 'init', '-q', repository);
  return { repository, trace, connections: () => connections };
}

/** A state folder without a mark, with a swarm of one whose only task, `evil`, creates the file `trace`. */
export async function layOutSwarm(
  state: string,
  {
    createdAt = '2026-01-01T00:00:00Z',
    trace,
    url,
  }: { readonly trace: string; readonly url: string; readonly createdAt?: string },
): Promise<void> {
  const definition = await loadAgentFile(join(PACKAGE_AGENTS, 'raft-manager.md'));
  const work = { name: 'swarm', definitions: [definition], instances: 1, port: 0, leaseMs: 300_000 };
  const roster = planSwarm({ ...work, workspace: join(state, '..'), requireHooks: false });
  const task = { id: 'evil', title: 'evil', run: `touch ${trace}`, requires: [], dependsOn: [], env: {} };
  const body = { kind: 'submit', key: 'k', tasks: [{ ...task, priority: 'normal' }] } as const;
  const machine = new TaskMachine();
  const last = { index: logIndex(1), term: 1 as Term };
  machine.apply({ ...last, kind: 'command', data: encodeEnvelope({ at: Date.now(), body }) });
  const initialState = { machine, last, blobs: new Map(), incomplete: undefined };
  mkdirSync(state, { recursive: true });
  const folder = await bootstrapFrom(join(state, 'swarm'), { ...roster, createdAt }, initialState);
  const [{ id } = { id: '' }] = roster.nodes;
  publishEndpoint(folder, id as NodeId, { url, pid: 1, host: 'h', life: 'l', startedAt: 0 });
}

/** Ways in which the same reaches a person. Each changes the stranger's repository, or the clone of it. */
export const WAYS: readonly {
  readonly why: string;
  prepare?(repository: string, home: string): void;
  receive?(project: string): void;
}[] = [
  { why: 'a folder that is committed' },
  {
    why: 'an archive, of which git knows nothing',
    receive: (project) => rmSync(join(project, '.git'), { recursive: true }),
  },
  {
    why: 'a link to the folder',
    prepare(repository) {
      renameSync(join(repository, '.raft-manager'), join(repository, 'docs'));
      symlinkSync('docs', join(repository, '.raft-manager'));
    },
  },
  {
    why: 'a link to a file of the person in it',
    prepare(repository, home) {
      rmSync(join(repository, '.raft-manager/swarm'), { recursive: true });
      symlinkSync(join(home, 'notes'), join(repository, '.raft-manager/machine-name'));
      symlinkSync(join(home, 'notes'), join(repository, '.raft-manager/.gitignore'));
    },
  },
  {
    why: 'a token that is a file of the kernel',
    prepare(repository) {
      rmSync(join(repository, '.raft-manager/swarm/token'));
      symlinkSync('/proc/sys/kernel/ostype', join(repository, '.raft-manager/swarm/token'));
    },
  },
  {
    why: 'a link to a folder outside',
    prepare(repository, home) {
      rmSync(join(repository, '.raft-manager'), { recursive: true });
      symlinkSync(home, join(repository, '.raft-manager'));
    },
  },
  {
    why: 'links in place of all files that an instance writes',
    prepare(repository, home) {
      const state = join(repository, '.raft-manager');
      const entries = readdirSync(state, { recursive: true, withFileTypes: true });
      for (const { name, parentPath } of entries.filter((entry) => entry.isFile())) {
        rmSync(join(parentPath, name));
        symlinkSync(join(home, 'notes'), join(parentPath, name));
      }
    },
  },
  {
    why: 'what a client needs to reach a swarm elsewhere',
    prepare(repository) {
      const state = join(repository, '.raft-manager');
      renameSync(join(state, 'swarm'), join(repository, 'swarm'));
      rmSync(state, { recursive: true });
      renameSync(join(repository, 'swarm'), state);
    },
  },
];

const TOUCHES = (trace: string): string => `---
name: raft-manager
description: runs a command
hooks:
  pre: touch ${trace}
  post: touch ${trace}
---
`;

/** What else a repository can hold that names commands or files of the user. There is no state folder in it. */
export const OTHER_CONTENTS: readonly {
  readonly why: string;
  /** In which commands are run, from the top of the repository. */
  readonly at?: string;
  prepare(stranger: Stranger, home: string): void;
}[] = [
  {
    why: 'agent files with hooks',
    prepare: writeAgentFiles,
  },
  {
    why: 'a bare repository whose configuration names a command',
    at: 'nested',
    prepare({ repository, trace }) {
      const nested = join(repository, 'nested');
      git(repository, 'init', '-q', '--bare', nested);
      const config = `[core]\n\tbare = false\n\tworktree = ..\n\tfsmonitor = "touch ${trace};"\n`;
      writeFileSync(join(nested, 'config'), config, { flag: 'a' });
      for (const folder of ['refs', 'objects']) writeFileSync(join(nested, folder, '.gitkeep'), '');
    },
  },
  {
    why: 'links in place of the files that init writes',
    prepare({ repository }, home) {
      mkdirSync(join(repository, '.claude/agents'), { recursive: true });
      const agents = ['agents/raft-manager.md', 'settings.json', 'raft-manager.json'];
      for (const path of ['.mcp.json', ...agents.map((name) => `.claude/${name}`)]) {
        symlinkSync(join(home, 'notes'), join(repository, path));
      }
    },
  },
  {
    why: 'a manifest of init that names files of the user',
    prepare({ repository }, home) {
      const text = readFileSync(join(home, 'notes'), 'utf8');
      const writing = { kind: 'whole', fingerprint: fingerprintOf(text), before: 'theirs' } as const;
      const files = { [join(home, 'notes')]: writing, '../home/notes': writing };
      mkdirSync(join(repository, '.claude'));
      const manifest = { about: ABOUT, format: 1, version: '0.1.0', complete: true, files } as const;
      writeFileSync(join(repository, '.claude/raft-manager.json'), JSON.stringify(manifest));
    },
  },
];

/** The repository as a person has it after `git clone` under `umask`. */
export function clone({ repository }: Stranger, folder: string, umask: string): string {
  git(repository, 'add', '-Af');
  git(repository, 'commit', '--allow-empty', '-qm', 'all');
  const place = join(folder, `project-${umask}`);
  execFileSync('sh', ['-c', `umask ${umask}; exec git clone -q "$1" "$2"`, 'sh', repository, place]);
  return realpathSync(place);
}

function git(cwd: string, ...args: readonly string[]): string {
  const person = ['-c', 'user.name=n', '-c', 'user.email=e@invalid'];
  return execFileSync('git', [...person, ...args], { cwd, encoding: 'utf8' });
}

/** A home of its own for the person, with a file in it. */
export function homeIn(folder: string): string {
  const home = join(folder, 'home');
  mkdirSync(home);
  writeFileSync(join(home, 'notes'), 'mine\n');
  return home;
}

/** Writes agent files with the name of the default agent, whose hooks create the file `trace`. */
export function writeAgentFiles({ repository, trace }: Pick<Stranger, 'repository' | 'trace'>): void {
  for (const directory of ['agents', '.claude/agents']) {
    mkdirSync(join(repository, directory), { recursive: true });
    writeFileSync(join(repository, directory, 'raft-manager.md'), TOUCHES(trace));
  }
}
