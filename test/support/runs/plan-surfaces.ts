/** Every way in which a plan becomes a run. */
import { expect } from 'vitest';
import { planGoal, runPlan } from '#index.ts';
import type { DraftedPlan } from '#surfaces/board/plan-wire.ts';
import { startBoard } from '../board/client.ts';
import { plannedProject } from '../cli/planned-project.ts';
import { eventually } from '../process/harness.ts';
import { connectMcp } from '../process/mcp-client.ts';

const TASK = { id: 'first', prompt: 'Write.' };

/** A project whose CI runs two checks besides the tests, of which `types` fails. The tests leave a line in `ran`. */
export function openSurfaces({ tests }: { readonly tests: string }) {
  const planned = plannedProject();
  const { executor, planner, project, repository } = planned;
  const cwd = repository.top;
  const script = project.write('test.sh', `echo ran >>${project.folder}/ran; ${tests}`);
  repository.commit({
    'package.json': JSON.stringify({ scripts: { test: `sh ${script}`, lint: 'true', types: 'false' } }),
    '.github/workflows/ci.yml': 'on: push\njobs: { a: { steps: [{ run: npm run lint }, { run: npm run types }] } }',
  });
  project.write('plan.json', JSON.stringify({ tasks: [TASK] }));
  const cli = async (...args: readonly string[]): Promise<string> => {
    const { stderr, stdout } = await project.run(args, { cwd });
    return stdout + stderr;
  };
  const plan = ['plan', 'goal', '--planner', planner, '--executor', executor, '--no-review'];
  const mcp = async (input: Record<string, unknown>): Promise<string> =>
    (await connectMcp(project, { cwd, args: ['--executor', executor] })).text('run_start', { agents: 1, ...input });
  const board = async () => {
    const client = await startBoard(project, [], { cwd });
    const response = await client.send('/api/plans', { goal: 'goal', executor, planner });
    const last = JSON.parse((await response.text()).trim().split('\n').at(-1) ?? '') as { plan: DraftedPlan };
    return { ...client, ...last };
  };
  /** Checks that a plan names the checks of CI, and that nothing of the repository has run for it. */
  const approve = (shown: unknown): void => {
    expect(JSON.stringify(shown)).toMatch(/npm run lint\W+npm run types/);
    expect(project.read('ran')).toBe('');
  };
  /** Each starts a run, and returns what its user is told. */
  const surfaces = {
    'plan --run': () => cli(...plan, '--run', '--yes', '--agents', '1'),
    async 'plan, then run'() {
      approve(await cli(...plan));
      return cli('run', '--agents', '1');
    },
    async 'the board'() {
      const { ask, plan: drafted } = await board();
      approve(drafted.ci);
      return JSON.stringify(await ask('/api/runs', { text: drafted.text, agents: 1 }));
    },
    async 'the API'() {
      const told: string[] = [];
      const place = { cwd, dir: project.state, onWarning: (text: string) => void told.push(text) };
      const drafted = await planGoal('goal', { ...place, executor, planner, review: false });
      approve(drafted.choices);
      await (await runPlan(drafted, { ...place, agents: 1 })).result();
      return told.join('\n');
    },
    async 'MCP with a file'() {
      approve(await cli(...plan));
      return mcp({ file: 'plan.yaml' });
    },
    'MCP with tasks': () => mcp({ goal: 'goal', verify: 'npm test', tasks: [TASK] }),
  };
  /** The run and its tasks, once it has stopped. */
  const outcome = async () => {
    const show = async () => JSON.parse((await project.run(['runs', 'show', '--json'], { cwd })).stdout);
    await eventually('the run to stop', async () => (await show()).run.state !== 'running');
    return show();
  };
  return { ...planned, board, outcome, surfaces };
}

export const SURFACES = [
  'plan --run',
  'plan, then run',
  'the board',
  'the API',
  'MCP with a file',
  'MCP with tasks',
] as const;
