import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { violations } from '../support/architecture/rules.ts';
import { LISTED_FILES } from '../support/architecture/run-access.ts';
import type { FileMap } from '../support/architecture/source.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

function readFolder(folder: string): FileMap {
  const entries = readdirSync(`${ROOT}/${folder}`, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile());
  return new Map(
    files.map(({ parentPath, name }) => {
      const path = `${parentPath}/${name}`;
      return [path.slice(ROOT.length).replace(/^\/+/, ''), readFileSync(path, 'utf8')];
    }),
  );
}

describe('this repository', () => {
  test('keeps the rules of the architecture', () => {
    expect(violations(readFolder('src'))).toEqual([]);
  });

  // A file that is added here must get its text through the filter of `work/checks/held/filter.ts`.
  test('sends text away only from behind the filter', () => {
    const sends =
      /\bmutation\b.*\(|'(?:issue|pr)', '(?:comment|create|edit)'|merge_request\.|method: 'POST'|\/(?:senders|run-page)\.ts'/;
    const paths = [...readFolder('src')].flatMap(([path, text]) =>
      sends.test(text) && !path.includes('/board/') ? path : [],
    );
    expect(paths.sort()).toEqual([
      // `forges.ts` wraps these adapters.
      'src/integrations/github/api.ts',
      'src/integrations/github/queries.ts',
      'src/integrations/gitlab/options.ts',
      // Its comment has only the id of a task.
      'src/integrations/import/write-back.ts',
      'src/integrations/notifications/notify.ts',
      'src/integrations/notifications/senders.ts',
      'src/surfaces/cli/run-in-terminal.ts',
      // It sends what workers have logged to the operator's own collector.
      'src/swarm/telemetry/otlp-exporter.ts',
    ]);
  });
});

/** A file without missing imports. */
const alone = (path: string, text: string): FileMap => new Map([[path, text]]);

/** `from` imports `target`, without any other violation. */
function importing(from: string, target: string): FileMap {
  const up = '../'.repeat(from.split('/').length - 2) || './';
  const prefix = from.split('/')[1] === target.split('/')[1] ? up : '#';
  return new Map([
    [from, `import { x } from '${target.replace('src/', prefix)}';\nexport const y = x;\n`],
    [target, 'export const x = 1;\n'],
  ]);
}

describe('one way to a run', () => {
  test('names only files that exist', () => {
    expect(LISTED_FILES.filter((path) => !existsSync(`${ROOT}/${path}`))).toEqual([]);
  });

  test('keeps the internals of Project and Run from surfaces', () => {
    expect(violations(importing('src/runs/act/a.ts', 'src/runs/read/catalog.ts'))).toEqual([]);
    expect(violations(importing('src/surfaces/mcp/a.ts', 'src/runs/read/catalog.ts'))).toEqual([
      expect.stringContaining('internal to Project and Run'),
    ]);
  });

  const operator = 'src/surfaces/cli/commands/cluster/log.ts';

  test.each([
    ['src/surfaces/board/a.ts', 'findRun(runs, name);', 'internal to Project and Run'],
    ['src/surfaces/board/a.ts', 'run.log.tasks();', 'internal to Project and Run'],
    ['src/surfaces/api/a.ts', 'new ClusterClient(options);', 'only operator commands'],
    ['src/surfaces/cli/a.ts', 'withSwarm(options, work);', 'only operator commands'],
    [operator, "withSwarm(options, (client) => client.query({ kind: 'tasks' }));", 'send it through Run'],
    [operator, 'withSwarm(options, (client) => recordOf(client, id));', 'send it through Run'],
    ['src/surfaces/mcp/a.ts', "link.linked().client.execute({ kind: 'cancel-run' });", 'send it through Run'],
    [
      'src/surfaces/claude-code/a.ts',
      "session.withNode((node) => node.execute({ kind: 'claim' }));",
      'send it through Run',
    ],
    ['src/surfaces/board/a.ts', 'run.execute(commandFor(id, decision, by));', 'use decideTask'],
    ['src/runs/act/a.ts', 'sendDecisions(client, review);', 'use decideTask'],
    ['src/runs/act/a.ts', 'planResume(run);', 'use Run.apply'],
    ['src/runs/act/a.ts', 'detach.startUnattended(planned);', 'use Run.apply'],
    ['src/runs/act/a.ts', 'new ClusterClient({ folder, onNotice });', 'follow the log through'],
  ])('rejects in %s: %s', (path, text, remedy) => {
    expect(violations(alone(path, text))).toEqual([expect.stringContaining(remedy)]);
  });

  test.each([
    [operator, "withSwarm(options, (client) => client.query({ kind: 'log' }));"],
    ['src/surfaces/cli/a.ts', "run.execute({ kind: 'cancel', taskId });"],
    ['src/runs/project/run.ts', 'startUnattended(planResume(run));'],
  ])('allows in %s: %s', (path, text) => {
    expect(violations(alone(path, text))).toEqual([]);
  });
});

describe('layers', () => {
  test.each([
    { why: 'a lower layer', from: 'src/swarm/server/a.ts', target: 'src/definitions/agents/b.ts' },
    { why: 'the same folder', from: 'src/surfaces/cli/view/a.ts', target: 'src/surfaces/cli/b.ts' },
    { why: 'a lower part of the swarm', from: 'src/swarm/hosting/a.ts', target: 'src/swarm/client/b.ts' },
    { why: 'the same sibling', from: 'src/siblings/x/types/a.ts', target: 'src/siblings/x/b.ts' },
    { why: 'the port of a lower layer', from: 'src/consensus/node/a.ts', target: 'src/consensus/storage/port.ts' },
    { why: 'the runtime uses the core', from: 'src/consensus/node/a.ts', target: 'src/consensus/raft/raft.ts' },
    { why: 'the wiring uses adapters', from: 'src/compose/instance.ts', target: 'src/consensus/storage/wal.ts' },
    { why: 'a surface uses the wiring', from: 'src/surfaces/cli/a.ts', target: 'src/compose/instance.ts' },
    {
      why: 'a client connects to a swarm',
      from: 'src/swarm/server/a.ts',
      target: 'src/consensus/transport/client-link.ts',
    },
    {
      why: 'the command line starts another surface',
      from: 'src/surfaces/cli/a.ts',
      target: 'src/surfaces/mcp/main.ts',
    },
    { why: 'the public API exports anything', from: 'src/index.ts', target: 'src/consensus/raft/raft.ts' },
  ])('allow an import: $why', ({ from, target }) => {
    expect(violations(importing(from, target))).toEqual([]);
  });

  test.each([
    {
      why: 'a higher layer',
      from: 'src/consensus/raft/a.ts',
      target: 'src/consensus/storage/port.ts',
      told: 'consensus/storage is above consensus/raft',
    },
    {
      why: 'another folder of the same layer',
      from: 'src/consensus/storage/a.ts',
      target: 'src/consensus/transport/b.ts',
      told: 'consensus/storage and consensus/transport are in the same layer',
    },
    {
      why: 'the domain from the log',
      from: 'src/consensus/etcd/a.ts',
      target: 'src/domain/item/b.ts',
      told: 'domain is above consensus/etcd',
    },
    {
      why: 'the log from the domain',
      from: 'src/domain/item/a.ts',
      target: 'src/consensus/node/port.ts',
      told: 'the domain does not depend on how it is replicated',
    },
    {
      why: 'another surface, but not its entry point',
      from: 'src/surfaces/cli/a.ts',
      target: 'src/surfaces/mcp/b.ts',
      told: 'surfaces/cli and surfaces/mcp are in the same layer',
    },
    {
      why: 'the Raft core from a surface',
      from: 'src/siblings/a.ts',
      target: 'src/consensus/raft/b.ts',
      told: 'surfaces and siblings see the log through swarm/',
    },
    {
      why: 'a higher part of the swarm',
      from: 'src/swarm/client/a.ts',
      target: 'src/swarm/server/b.ts',
      told: 'swarm/server is not below swarm/client',
    },
    {
      why: 'another part of the swarm in the same layer',
      from: 'src/swarm/health/a.ts',
      target: 'src/swarm/members/b.ts',
      told: 'swarm/members is not below swarm/health',
    },
    {
      why: 'the host from the landing',
      from: 'src/runs/land/a.ts',
      target: 'src/runs/host/b.ts',
      told: 'runs/host is not below runs/land',
    },
    {
      why: 'a higher part of the worktree',
      from: 'src/work/worktree/open/a.ts',
      target: 'src/work/worktree/commit/b.ts',
      told: 'work/worktree/commit is not below work/worktree/open',
    },
    {
      why: 'another executor',
      from: 'src/work/executors/agent-cli/acp/a.ts',
      target: 'src/work/executors/anthropic-api/b.ts',
      told: 'work/executors/anthropic-api is not below work/executors/agent-cli',
    },
    {
      why: 'the attempt from the merge queue',
      from: 'src/work/merge-queue/a.ts',
      target: 'src/work/attempt/worker/b.ts',
      told: 'work/attempt is above work/merge-queue',
    },
    {
      why: 'another sibling',
      from: 'src/siblings/quorum-manager/a.ts',
      target: 'src/siblings/security-manager/b.ts',
      told: 'quorum-manager and security-manager know each other only through the swarm',
    },
    {
      why: 'an adapter',
      from: 'src/consensus/node/a.ts',
      target: 'src/consensus/storage/wal.ts',
      told: 'consensus/node sees consensus/storage through its port; src/compose wires the adapter',
    },
    {
      why: 'the adapter of a forge from a run',
      from: 'src/runs/land/a.ts',
      target: 'src/integrations/github/b.ts',
      told: 'github is seen through its ports; src/integrations/forges.ts selects the adapter',
    },
    {
      why: 'the wiring from below the surfaces',
      from: 'src/swarm/server/a.ts',
      target: 'src/compose/instance.ts',
      told: 'compose is above swarm',
    },
    {
      why: 'a surface from the wiring',
      from: 'src/compose/instance.ts',
      target: 'src/surfaces/cli/b.ts',
      told: 'surfaces/cli is above compose',
    },
    {
      why: 'the public API from inside',
      from: 'src/surfaces/cli/a.ts',
      target: 'src/index.ts',
      told: 'the public surface is for people outside',
    },
  ])('refuse an import: $why', ({ from, target, told }) => {
    expect(violations(importing(from, target))).toEqual([`${from}:1: imports ${target}: ${told}`]);
  });

  test.each([
    { why: 'a type', text: "import type { x } from '../../swarm/server/b.ts';" },
    { why: 'a re-export', text: "export * from '../../swarm/server/b.ts';" },
    { why: 'a dynamic import', text: "const b = import('../../swarm/server/b.ts');" },
    { why: 'inside a type', text: "type B = import('../../swarm/server/b.ts').x;" },
  ])('see an import in every form: $why', ({ text }) => {
    const files = new Map([...alone('src/consensus/node/a.ts', text), ...alone('src/swarm/server/b.ts', '')]);
    expect(violations(files)).toEqual([
      'src/consensus/node/a.ts:1: imports src/swarm/server/b.ts: swarm is above consensus/node',
    ]);
  });

  test.each([
    { name: '../../work/git/b.ts', target: 'src/work/git/b.ts', told: 'write it as #work/git/b.ts' },
    { name: '#runs/act/b.ts', target: 'src/runs/act/b.ts', told: 'write it as a relative path' },
  ])('refuse $name in src/runs', ({ name, target, told }) => {
    const files = new Map([...alone('src/runs/act/a.ts', `import '${name}';`), ...alone(target, '')]);
    expect(violations(files)).toEqual([`src/runs/act/a.ts:1: imports ${target}: ${told}`]);
  });

  test('refuse an import of a missing file', () => {
    expect(violations(alone('src/surfaces/cli/a.ts', "import { version } from '../../../package.json';"))).toEqual([
      'src/surfaces/cli/a.ts:1: imports package.json: no such file under src/',
    ]);
  });

  test('refuse a folder without a layer', () => {
    expect(violations(alone('src/engine/a.ts', ''))).toEqual([
      'src/engine/a.ts: in no layer; move it into a directory of LAYERS',
    ]);
    expect(violations(alone('src/swarm/engine/a.ts', ''))).toEqual([
      'src/swarm/engine/a.ts: in no layer; move it into a directory of INNER_LAYERS',
    ]);
  });

  test.each([
    { why: 'in runs', path: 'src/runs/act/a.ts', count: 1 },
    { why: 'in an attempt', path: 'src/work/attempt/worker/a.ts', count: 1 },
    { why: 'but not elsewhere', path: 'src/views/a.ts', count: 0 },
  ])('refuse a second type of the same name $why', ({ count, path }) => {
    const files = new Map([path, 'src/work/git/b.ts'].map((one) => [one, 'export type Entry = string;']));
    expect(violations(files)).toEqual(Array(count).fill(expect.stringContaining('Entry is also a type of')));
  });

  test('refuse a directory with more than 50 files', () => {
    const directory = (length: number) => new Map(Array.from({ length }, (_, at) => [`src/work/git/a${at}.ts`, '']));
    expect(violations(directory(50))).toEqual([]);
    expect(violations(directory(51))).toEqual(['src/work/git: 51 files; group them, 50 is the ceiling']);
  });
});

describe('clients', () => {
  const clients = 'src/work/executors/agent-cli';

  test.each([
    { client: 'opencode', text: '// OpenCode needs this.' },
    { client: 'codex', text: 'environment.CODEX_HOME;' },
    { client: 'gemini', text: "read('.geminiignore');" },
    { client: 'claude-code', text: "executor === 'claude-code';" },
  ])('$client is named only in its directory', ({ client, text }) => {
    expect(violations(alone(`${clients}/${client}/a.ts`, text))).toEqual([]);
    expect(violations(alone(`${clients}/a.ts`, text))).toEqual([expect.stringContaining(`:1: names ${client};`)]);
  });

  test("a descriptor does not load its client's code", () => {
    expect(violations(importing(`${clients}/codex/descriptor.ts`, `${clients}/codex/client.ts`))).toEqual([
      expect.stringContaining('work/executors is above work/clients'),
    ]);
  });
});

describe('surfaces', () => {
  test.each(['base/shell/git', 'base/shell/program', 'work/git/branches', 'work/worktree/open/a', 'work/checks/a'])(
    'may not import %s',
    (name) => {
      expect(violations(importing('src/surfaces/cli/a.ts', `src/${name}.ts`))).toEqual([
        `src/surfaces/cli/a.ts:1: #${name}.ts: domain logic in a surface; move it to a service`,
      ]);
      expect(violations(importing('src/runs/act/a.ts', `src/${name}.ts`))).toEqual([]);
    },
  );

  test('may not parse file formats', () => {
    expect(violations(alone('src/surfaces/mcp/a.ts', "import 'yaml';"))).toEqual([
      'src/surfaces/mcp/a.ts:1: yaml: domain logic in a surface; move it to a service',
    ]);
  });

  test.each(['runs/host/lifecycle', 'integrations/import/a', 'work/worktree/cleanup/inventory'])(
    'may call the service %s',
    (name) => {
      expect(violations(importing('src/surfaces/board/a.ts', `src/${name}.ts`))).toEqual([]);
    },
  );
});

describe('services', () => {
  test.each([
    { path: 'src/runs/act/a.ts', text: "import 'commander';", name: 'commander' },
    { path: 'src/runs/act/a.ts', text: 'process.cwd();', name: 'process.cwd' },
    { path: 'src/integrations/a.ts', text: "process.on('SIGINT', f);", name: 'process.on' },
    { path: 'src/integrations/a.ts', text: "await import('@clack/prompts');", name: '@clack/prompts' },
    { path: 'src/swarm/server/a.ts', text: "process.stderr.write('');", name: 'process.stderr' },
    { path: 'src/siblings/a.ts', text: 'console.log(1);', name: 'console.log' },
  ])('may not use $name in $path', ({ name, path, text }) => {
    expect(violations(alone(path, text))).toEqual([
      `${path}:1: ${name}: belongs in a surface; use arguments and events`,
    ]);
    expect(violations(alone('src/surfaces/mcp/a.ts', text))).toEqual([]);
  });
});

test.each([
  { text: 'process.exit(1);', told: 'would end the caller of runCli' },
  { text: 'console.log(1);', told: 'bypasses the streams of runCli' },
  { text: "import { stdout } from 'node:process';", told: 'bypasses the streams of runCli' },
])('a command may not use $text', ({ text, told }) => {
  expect(violations(alone('src/surfaces/cli/commands/a.ts', text))).toEqual([expect.stringContaining(told)]);
});

describe('files', () => {
  test.each([
    {
      why: 'a folder with a vague name',
      path: 'src/surfaces/cli/utils/a.ts',
      text: '',
      told: ['src/surfaces/cli/utils/a.ts: "utils" says nothing; name it after what it is about'],
    },
    {
      why: 'a file with a vague name',
      path: 'src/surfaces/cli/helpers.ts',
      text: '',
      told: ['src/surfaces/cli/helpers.ts: "helpers" says nothing; name it after what it is about'],
    },
    {
      why: 'an index file in a folder',
      path: 'src/surfaces/cli/index.ts',
      text: '',
      told: ['src/surfaces/cli/index.ts: only src/index.ts may be called so'],
    },
    { why: 'the index file of src', path: 'src/index.ts', text: '', told: [] },
    { why: 'an error class', path: 'src/surfaces/cli/a.ts', text: 'class A extends Error {}', told: [] },
    {
      why: 'a class hierarchy',
      path: 'src/surfaces/cli/a.ts',
      text: '\nclass A extends Base<string> {}',
      told: ['src/surfaces/cli/a.ts:2: extends Base: no class hierarchies; compose instead'],
    },
  ])('$why', ({ path, text, told }) => {
    expect(violations(alone(path, text))).toEqual(told);
  });
});

describe('functions that change files', () => {
  test.each([
    {
      why: 'by name',
      text: "import { readFileSync, writeFileSync } from 'node:fs';",
      told: 'node:fs#writeFileSync',
    },
    {
      why: 'by another name',
      text: "import { open as look } from 'node:fs/promises';",
      told: 'node:fs/promises#open',
    },
    { why: 'with all others', text: "import * as fs from 'node:fs';", told: 'node:fs#*' },
  ])('are imported from one file: $why', ({ text, told }) => {
    expect(violations(alone('src/surfaces/cli/a.ts', text))).toEqual([
      `src/surfaces/cli/a.ts:1: ${told}: import it from src/base/shell/files.ts, which refuses links`,
    ]);
    expect(violations(alone('src/base/shell/files.ts', text))).toEqual([]);
  });

  test('are not those that read, or use an open file', () => {
    const text = "import { closeSync, existsSync, readFileSync, type Stats, writeSync } from 'node:fs';";
    expect(violations(alone('src/surfaces/cli/a.ts', text))).toEqual([]);
  });
});

describe('processes', () => {
  test.each([
    { why: 'with Node', text: "import { spawn } from 'node:child_process';", told: 'node:child_process' },
    { why: 'without the prefix', text: "import { fork } from 'child_process';", told: 'child_process' },
    { why: 'with execa, loaded later', text: "await import('execa');", told: 'execa' },
  ])('are started in one file: $why', ({ text, told }) => {
    expect(violations(alone('src/surfaces/cli/a.ts', text))).toEqual([
      `src/surfaces/cli/a.ts:1: ${told}: start processes through src/base/shell/spawn.ts`,
    ]);
    expect(violations(alone('src/base/shell/spawn.ts', text))).toEqual([]);
  });
});

describe('import cycles', () => {
  const imports = (...targets: string[]) => targets.map((name) => `import './${name}.ts';`).join('\n');

  test.each([
    { why: 'a diamond is none', files: { a: ['b', 'c'], b: ['d'], c: ['d'], d: [] }, told: [] },
    { why: 'two files', files: { a: ['b'], b: ['a'] }, told: ['a → b → a'] },
    {
      why: 'found from outside the loop',
      files: { a: ['b'], b: ['c'], c: ['d'], d: ['b'] },
      told: ['b → c → d → b'],
    },
    { why: 'itself', files: { a: ['a'] }, told: ['a → a'] },
    { why: 'two loops', files: { a: ['b'], b: ['a'], c: ['d'], d: ['c'] }, told: ['a → b → a', 'c → d → c'] },
  ])('$why', ({ files, told }) => {
    const map = new Map(Object.entries(files).map(([name, to]) => [`src/surfaces/cli/${name}.ts`, imports(...to)]));
    const expected = told.map((text) => `import cycle: ${text.replace(/\w/g, 'src/surfaces/cli/$&.ts')}`);
    expect(violations(map)).toEqual(expected);
  });
});

describe('pure layers', () => {
  test.each([
    { why: 'the wall clock', text: 'Date.now();', told: ['Date'] },
    { why: 'the wall clock, as a type', text: 'let at: Date;', told: ['Date'] },
    { why: 'chance', text: 'Math.random();', told: ['Math.random'] },
    { why: 'chance, by key', text: "Math['random']();", told: ['Math.random', 'Math'] },
    { why: 'chance, taken apart', text: 'const { random } = Math;', told: ['Math'] },
    { why: 'timers', text: 'setTimeout(f); setInterval(f);', told: ['setInterval', 'setTimeout'] },
    { why: 'turns', text: 'setImmediate(f); queueMicrotask(f);', told: ['queueMicrotask', 'setImmediate'] },
    { why: 'promises', text: 'Promise.resolve();', told: ['Promise'] },
    { why: 'promises, as a type', text: 'type A = Promise<void>;', told: ['Promise'] },
    { why: 'async', text: 'const f = async () => { await 0; };', told: ['async', 'await'] },
    { why: 'async methods', text: 'const o = { async f() {} };', told: ['async'] },
    { why: 'the process', text: 'process.exit();', told: ['process'] },
    { why: 'Node', text: "import { join } from 'node:path';", told: ['node:path'] },
    { why: 'Node, without its prefix', text: "import { readFileSync } from 'fs';", told: ['fs'] },
    { why: 'Node buffers', text: 'Buffer.from([]);', told: ['Buffer'] },
    { why: 'output', text: 'console.log(1);', told: ['console'] },
    { why: 'precise clocks', text: 'performance.now();', told: ['performance'] },
    { why: 'true randomness', text: 'crypto.randomUUID();', told: ['crypto'] },
    { why: 'back doors', text: "globalThis['Date'];", told: ['globalThis'] },
    { why: 'late imports', text: "import('zod');", told: ['import()'] },
    { why: 'where it stands', text: 'import.meta.url;', told: ['import.meta'] },
    { why: 'the language of the machine', text: 'a.localeCompare(b);', told: ['.localeCompare'] },
  ])('may not name $why', ({ text, told }) => {
    const expected = told.map((name) => `src/domain/a.ts:1: ${name}: domain/ is pure; pass it in`);
    expect(violations(alone('src/domain/a.ts', text))).toEqual(expected);
  });

  test.each([
    { why: 'other mathematics', text: 'Math.max(Math.floor(a), Math.PI);' },
    {
      why: 'a member that happens to be called so',
      text: 'interface A { process: number }\na.process({ Date: 1 });',
    },
    { why: 'words in comments and strings', text: "// await Date\nconst a = 'Promise';" },
    { why: 'packages that only compute', text: "import { z } from 'zod';" },
  ])('may name $why', ({ text }) => {
    expect(violations(alone('src/domain/a.ts', text))).toEqual([]);
  });

  test('end where the world begins', () => {
    expect(violations(alone('src/consensus/node/a.ts', 'Date.now(); setTimeout(f);'))).toEqual([]);
  });

  test.each(['base/values', 'base/protocol', 'consensus/raft', 'domain'])('include %s', (folder) => {
    expect(violations(alone(`src/${folder}/a.ts`, 'Date;'))).toHaveLength(1);
  });
});
