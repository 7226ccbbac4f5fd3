/** Follows a guide in its scene, with real commands, git and tests, and scripted clients. */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { PageReader, stepsOf } from '../cli/page-steps.ts';
import { hostedRepository } from '../forge/followed-project.ts';
import { eventually, openProject, ROOT } from '../process/harness.ts';
import { TRACKER } from '../runs/backlog.ts';
import { write } from '../worktree/repository.ts';
import { SCENES, type Scene, type Stage } from './scenes.ts';
import { CAST, SHOP } from './shop.ts';

/** Fills a directory for the start of `PATH`. The database of project.md is not needed by any test of the shop. */
function installPrograms(bin: string, { commits, issues, plans = CAST.plans, tasks, unmet }: Scene): void {
  const client = (name: string) => `exec node '${join(import.meta.dirname, 'client.mjs')}' ${name} '${bin}' "$@"`;
  const gh = issues && { gh: `exec node '${bin}/gh.mjs' "$@"` };
  const programs = { claude: client('claude'), codex: client('codex'), createdb: '', dropdb: '', ...gh };
  mkdirSync(bin);
  if (issues) write(bin, { 'gh.mjs': TRACKER, 'github.json': JSON.stringify({ issues }) });
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  symlinkSync(join(ROOT, 'bin/raft-manager'), join(bin, 'raft-manager'));
  write(bin, { 'cast.json': JSON.stringify({ commits, plans, tasks: { ...CAST.tasks, ...tasks }, unmet }) });
}

/** The repository of a scene, and a user who has the scripted clients. */
export async function openScene(scene: Scene) {
  const { github, repository } = await hostedRepository({ ...SHOP, ...scene.files }, 'git.example.test');
  const { folder: home, top } = repository;
  const bin = join(home, 'bin');
  installPrograms(bin, scene);
  write(home, { '.npmrc': 'offline=true\naudit=false\nupdate-notifier=false\n' });
  const project = openProject({
    ...github.environment,
    ...{ PGHOST: 'localhost', PGUSER: 'ann', PGPASSWORD: 'made-up' },
    PATH: `${bin}:${process.env.PATH}`,
    RAFT_MANAGER_AGENT: 'ann',
    RAFT_MANAGER_DIR: undefined,
    RAFT_MANAGER_POLL_INTERVAL: '1s',
  });
  return { bin, github, project, top };
}

/** Runs the examples in `text`, which is Markdown. */
export async function followPage(text: string, scene: Scene): Promise<void> {
  const { bin, github, project, top } = await openScene(scene);
  const shell = (script: string) => project.start([script], { cwd: top, program: ['bash', '-c'] }).ended;
  const stage: Stage = {
    github: github.model,
    home: dirname(bin),
    shell,
    until: (script, output) =>
      eventually(`${output} from ${script}`, async () => output.test((await shell(script)).stdout)),
    waiting: () => eventually('an agent that waits', () => existsSync(join(bin, 'waiting'))),
    openIssue: (issue) => {
      const state = JSON.parse(readFileSync(join(bin, 'github.json'), 'utf8'));
      write(bin, { 'github.json': JSON.stringify({ ...state, issues: [...state.issues, issue] }) });
    },
    release: () => write(bin, { released: '' }),
  };
  const steps = stepsOf(text);
  expect(steps.map(({ script }) => script)).toEqual(expect.arrayContaining(Object.keys(scene.before ?? {})));

  const reader = new PageReader(project, top);
  for (const step of steps) {
    await scene.before?.[step.script]?.(stage);
    await reader.follow(step);
  }
  expect(reader.failed).toEqual((scene.failing ?? []).map((command) => `raft-manager ${command}`));
}

/** Defines a test for each guide of the tier. */
export function testGuides(tier: 'gate' | 'full'): void {
  const scenes = Object.entries(SCENES).filter(([, { isFull }]) => (isFull ? 'full' : 'gate') === tier);
  test.each(scenes)('the commands of docs/guides/%s print what it shows', (page, scene) =>
    followPage(readFileSync(join(ROOT, 'docs/guides', page), 'utf8'), scene),
  );
}
