/** Runs the job of a workflow file as a runner of GitHub Actions would: in a fresh clone, with a fresh home directory. */
import { existsSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { Project } from '../process/harness.ts';
import { TOKEN } from './github-server.ts';

interface Step {
  readonly uses?: string;
  readonly run?: string;
  readonly if?: string;
  readonly env?: Record<string, string>;
  readonly with?: Record<string, string>;
}

interface Runner {
  /** Starts the steps, in its environment. */
  readonly project: Project;
  /** The script that stands for `actions/checkout`. It clones into the current directory. */
  readonly checkout: string;
  /** The values of expressions, such as `secrets.NAME`. Any other is empty, as on GitHub. */
  readonly context: Record<string, string>;
}

export function readWorkflow(path: string): { permissions: Record<string, string>; steps: readonly Step[] } {
  const { jobs, permissions } = parse(readFileSync(path, 'utf8'));
  return { permissions, steps: Object.values(jobs).flatMap(({ steps }) => steps) };
}

/** Returns the exit code of each step that ran, their output, the paths that were uploaded, and the clone. */
export async function runJob(steps: readonly Step[], { checkout, context, project }: Runner) {
  const folder = mkdtempSync(join(project.folder, 'job-'));
  const [cwd, home, temporary] = ['app', 'home', 'temp'].map((name) => join(folder, name));
  for (const path of [cwd, home, temporary]) mkdirSync(path);
  const values = { ...context, 'github.token': TOKEN, 'runner.temp': temporary };
  const expand = (text) => text.replace(/\$\{\{ (\S+) \}\}/g, (_, name) => values[name] ?? '');
  const job = { exitCodes: [], output: '', artifacts: [], clone: cwd };
  for (const step of steps) {
    if (job.exitCodes.some((code) => code !== 0) && step.if !== 'always()') continue;
    if (step.uses?.startsWith('actions/upload-artifact@'))
      job.artifacts.push(...expand(step.with.path).split('\n').filter(existsSync));
    const script = step.uses?.startsWith('actions/checkout@') ? checkout : step.run;
    if (script === undefined) continue;
    const variables = { CI: 'true', GITHUB_ACTIONS: 'true', HOME: home, RUNNER_TEMP: temporary, ...step.env };
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${expand(value)}`);
    const command = project.start([...assignments, 'bash', '-e', '-c', script], { cwd, program: ['env'] });
    const { exitCode, stderr, stdout } = await command.ended;
    job.exitCodes.push(exitCode);
    job.output += `${stderr}${stdout}`;
  }
  return job;
}
