import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { adviseIgnoring } from '#runs/planning/ignore-advice.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { TestRepository, write } from '../../../support/worktree/repository.ts';

const manifest = (check: string, devDependencies = {}): string =>
  JSON.stringify({ scripts: { check }, devDependencies });

const PRETTIER = { 'package.json': manifest('prettier --check .') };
const PRETTIER_2 = { 'package.json': manifest('prettier -c .', { prettier: '^2.8.8' }) };
const PLANS = '/plan*.yaml';
const USUAL = ['.gitignore', PLANS] as const;
const IGNORED = 'plan.yaml\n';

interface Row {
  readonly why: string;
  readonly files: Readonly<Record<string, string>>;
  readonly plan?: string;
  readonly cwd?: string;
  /** The ignore file, relative to `cwd`, and its new line. */
  readonly advice?: readonly [file: string, line: string];
}

function planIn({ cwd = '.', files, plan = 'plan.yaml' }: Omit<Row, 'why'>) {
  const { top } = TestRepository.withFiles(files);
  const here = join(top, cwd);
  write(here, { [plan]: 'tasks: []\n' });
  const project = openProject({ cwd: here, environment: {} });
  const advise = (): readonly string[] => {
    const warnings: string[] = [];
    adviseIgnoring(join(here, plan), { cwd: here, project, warn: (text) => warnings.push(text) });
    return warnings;
  };
  return { advise, here, forget: () => rmSync(join(project.state, 'ignore-advised')) };
}

test.each<Row>([
  { why: 'no formatter', files: { 'package.json': manifest('eslint .', { 'eslint-config-prettier': '9' }) } },
  { why: 'a script', files: PRETTIER, advice: USUAL },
  { why: 'only a configuration', files: { '.prettierrc.json': '{}' }, advice: USUAL },
  { why: 'in .gitignore', files: { ...PRETTIER, '.gitignore': IGNORED } },
  { why: 'in .prettierignore', files: { ...PRETTIER, '.gitignore': '.*/', '.prettierignore': '*.yaml' } },
  { why: 'a negation', files: { ...PRETTIER, '.gitignore': `${IGNORED}!*.yaml` }, advice: ['.gitignore', PLANS] },
  {
    why: 'Prettier 2 reads no .gitignore',
    files: { ...PRETTIER_2, '.gitignore': IGNORED },
    advice: ['.prettierignore', PLANS],
  },
  {
    why: '--ignore-path replaces the usual files',
    files: { 'package.json': manifest('prettier -c . --ignore-path ".skip"'), '.gitignore': IGNORED },
    advice: ['.skip', PLANS],
  },
  { why: 'Oxfmt', files: { '.oxfmtrc.json': '{}' }, advice: ['.gitignore', PLANS] },
  { why: 'Biome', files: { 'biome.json': '{"vcs": {"useIgnoreFile": true}}' }, advice: ['.gitignore', PLANS] },
  { why: 'Biome with a list of its files', files: { 'biome.json': '{"files": {"includes": ["src/**"]}}' } },
  {
    why: 'a tracked plan.yaml stays visible',
    files: { ...PRETTIER, 'plan.yaml': '' },
    plan: 'plan-2.yaml',
    advice: ['.gitignore', '/plan-[0-9]*.yaml'],
  },
  {
    why: 'so does a similar name',
    files: { ...PRETTIER, 'planets.yaml': '' },
    advice: ['.gitignore', '/plan.yaml'],
  },
  { why: 'the plan is tracked', files: { ...PRETTIER, 'plan.yaml': '' } },
  {
    why: 'wildcards in a name',
    files: PRETTIER,
    plan: '[a]/b*.yml',
    advice: ['.gitignore', '/\\[a\\]/b\\*.yml'],
  },
  { why: 'a plan outside the repository', files: PRETTIER, plan: '../plan.yaml' },
  {
    why: 'Prettier reads no .gitignore of a subdirectory',
    files: { ...PRETTIER, 'app/.gitignore': IGNORED },
    cwd: 'app',
    advice: ['../.gitignore', '/app/plan*.yaml'],
  },
  {
    why: 'a package does not read the top .gitignore',
    files: { 'app/package.json': PRETTIER['package.json'], '.gitignore': IGNORED },
    cwd: 'app',
    advice: ['.gitignore', PLANS],
  },
])('the line to ignore is named once, and suffices: $why', ({ advice: [file, line] = [], ...row }) => {
  const { advise, forget, here } = planIn(row);
  const addition = `line "${line}" to ${file}`;
  expect(advise()).toEqual(file === undefined ? [] : [expect.stringContaining(addition)]);
  if (file === undefined) return;
  expect(advise()).toEqual([]);
  forget();
  appendFileSync(join(here, file), `\n${line}\n`);
  expect(advise()).toEqual([]);
});

test('Biome also needs the setting that makes it read .gitignore', () => {
  const { advise } = planIn({ files: { 'biome.json': '{}', '.gitignore': IGNORED } });
  expect(advise()).toEqual([expect.stringMatching(/^Biome .* to \.gitignore.*"useIgnoreFile": true/)]);
});

test('an ignore file that cannot be read does not stop the plan', () => {
  expect(planIn({ files: { ...PRETTIER, '.prettierignore/file': '' } }).advise()).toEqual([]);
});
