import { expect, onTestFailed, test } from 'vitest';
import { IS_SAMPLE, parseSeed, SEED } from '../../support/seed.ts';
import { Ledger } from './ledger.ts';
import { Oracle, type Report, type Request } from './oracle.ts';
import { type Outcome, runScenario } from './runner.ts';
import { describeScenario, FEATURES, featuresOf, generate, needsBase } from './scenario.ts';

/** A change of the generator needs new ones. Those of the sample have every action and checkout of the user. */
const SAMPLE_SEEDS = [7240, 11587, 18845, 87583, 213211];
const COVERING_SEEDS = [...SAMPLE_SEEDS, 112, 137, 14814, 79107];

const fresh = Array.from({ length: IS_SAMPLE ? 5 : 40 }, (_, at) => (SEED + at) % 2 ** 31);
const fixed = IS_SAMPLE ? SAMPLE_SEEDS : [...COVERING_SEEDS, ...fresh];
const SEEDS = SEED === parseSeed(undefined) ? fixed : fresh;

test('the fixed seeds cover every shape, action, conflict, crash and action of the user', () => {
  const covered = COVERING_SEEDS.map((seed) => featuresOf(generate(seed)));
  expect(FEATURES.filter((feature) => !covered.some((features) => features.has(feature)))).toEqual([]);
});

test.each(SEEDS)('a run keeps the invariants with seed %i.', async (seed) => {
  const scenario = generate(seed);
  const ledger = new Ledger(scenario.tasks);
  onTestFailed(() => {
    const command = `TEST_SEED=${seed} npm run test:chaos -- test/correctness/repositories -t 'seed ${seed}\\.'`;
    console.error(
      [describeScenario(scenario), '--- events', ...ledger.trace, `--- only this seed: ${command}`].join('\n'),
    );
  });
  const outcome = await runScenario(scenario, ledger);
  const { repository, user } = outcome;
  const ran = await judgeRun(outcome);
  if (ran.tasks.some(({ state }) => state !== 'completed')) return;
  if (ran.into === null) {
    // `runs land` must refuse as `run --into` does.
    const isBlocked = user.isBusy || needsBase(scenario);
    if (isBlocked && !repository.has('into')) await landAndJudge(outcome, ran.run, []);
    user.finish();
    await landAndJudge(outcome, ran.run, chooseFlags(outcome));
  }
  if (repository.has('undone-landing')) {
    user.undoLanding();
    await landAndJudge(outcome, ran.run, chooseFlags(outcome));
  }
});

/** `run --with-base` covers only the commit that `main` lacked at the start. */
function commitsAllowedAtStart({ repository }: Outcome): readonly string[] {
  return repository.has('with-base') && repository.has('into') ? [repository.base] : [];
}

/** The commits of the base that `main` lacks, oldest first. */
function lackedCommits({ repository: { base, git, tip } }: Outcome): readonly string[] {
  return git('rev-list', '--reverse', `${tip}..${base}`).match(/.+/g) ?? [];
}

function isApprovalOutdated(outcome: Outcome): boolean {
  const allowed = commitsAllowedAtStart(outcome);
  return allowed.length > 0 && lackedCommits(outcome).some((commit) => !allowed.includes(commit));
}

/** The flags with which `runs land` must succeed. */
function chooseFlags(outcome: Outcome): readonly string[] {
  const { repository, scenario } = outcome;
  if (isApprovalOutdated(outcome)) return [needsBase(scenario) ? '--with-base' : '--no-with-base'];
  if (commitsAllowedAtStart(outcome).length > 0) return [];
  return repository.has('with-base') || needsBase(scenario) ? ['--with-base'] : [];
}

async function judgeRun(outcome: Outcome): Promise<Report> {
  const last = outcome.commands.at(-1);
  if (!last?.stdout.includes('"tasks"')) throw new Error(`the run printed no report: ${JSON.stringify(last)}`);
  const report: Report = { ...JSON.parse(last.stdout), exitCode: last.exitCode };
  const request = {
    wantsLanding: outcome.repository.has('into'),
    needsChoice: isApprovalOutdated(outcome),
    baseCommits: commitsAllowedAtStart(outcome),
  };
  await judge(outcome, request, report);
  return report;
}

async function landAndJudge(outcome: Outcome, run: string, flags: readonly string[]): Promise<void> {
  const { execute } = outcome;
  const chosen = flags.includes('--with-base') ? lackedCommits(outcome) : [];
  const baseCommits = flags.length > 0 ? chosen : commitsAllowedAtStart(outcome);
  const request = { wantsLanding: true, needsChoice: false, baseCommits };
  const { exitCode, stderr } = await execute(['runs', 'land', run, '--into=main', ...flags]);
  const { tasks } = JSON.parse((await execute(['runs', 'show', run, '--json'])).stdout) as Pick<Report, 'tasks'>;
  await judge(outcome, request, { run, tasks, exitCode, into: exitCode === 0 ? 'main' : null, landingError: stderr });
}

async function judge(outcome: Outcome, request: Request, report: Report): Promise<void> {
  const oracle = new Oracle(outcome, request, report);
  const violations = [...oracle.violations()];
  const cleaned = await outcome.execute(['worktrees', 'clean']);
  const lost = [...oracle.lostWork()].filter((violation) => !violations.includes(violation));
  violations.push(...lost.map((violation) => `${violation} after worktrees clean`));
  const message = [describeScenario(outcome.scenario), '--- violations', ...violations, ''].join('\n');
  expect(violations.length, message).toBe(0);
  expect(cleaned).toMatchObject({ exitCode: 0 });
}
