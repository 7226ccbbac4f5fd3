/** A night over the issues of a shop, with real processes and the mock of GitHub. It has an issue of each outcome. */
import { join } from 'node:path';
import { FollowedProject } from '../forge/followed-project.ts';
import { startBoard } from './client.ts';

/** An issue, and what the scripted agents make of it. */
export interface NightIssue {
  readonly number: number;
  readonly title: string;
  /** The task that does it. The commit of a task for several issues is divided. */
  readonly task?: string;
  /** What the planner says about an issue without a task. */
  readonly outcome?: { readonly is: 'no-change' | 'open'; readonly reason: string };
  /** What the tester sees once the issue is met. */
  readonly evidence: string;
  /** What the tester sees until a follow-up has worked on it. The issue is then taken out. */
  readonly fault?: string;
}

export const ISSUES: readonly NightIssue[] = [
  { number: 11, title: 'Discount codes', task: 'prices', evidence: '2500 cents with WELCOME10 are 2250.' },
  { number: 12, title: 'Free shipping', task: 'prices', evidence: 'Shipping costs 490 cents at 4999, and 0 at 5000.' },
  {
    ...{ number: 13, title: 'Gift wrapping', evidence: 'The issue names no price.' },
    outcome: { is: 'open', reason: 'What should wrapping cost? The issue leaves that to you.' },
  },
  { number: 14, title: 'Sales tax', task: 'tax', evidence: '2500 cents with 8% tax are 2700.' },
  {
    ...{ number: 15, title: 'Print a receipt', task: 'receipt', evidence: 'The receipt ends with the total.' },
    fault: 'The receipt has no total.',
  },
  {
    ...{ number: 16, title: 'Refunds in parentheses', evidence: 'A refund is shown as ($5.00).' },
    outcome: { is: 'no-change', reason: 'formatMoney() does that already.' },
  },
];

/**
 * Prepares the night. The coder of the task `ID` waits while the project has the file `hold-ID`, and every agent leaves its
 * prompt in `prompt-ID`. A follow-up makes its issue done.
 */
export async function openNight(issues: readonly NightIssue[] = ISSUES) {
  const forge = await FollowedProject.open();
  const { model, project, repository } = forge;
  model.issues.push(...issues.map(({ number, title }) => ({ number, title })));
  model.permissions.me = 'write';
  project.write('issues.json', JSON.stringify(issues));
  const executor = `exec: node ${join(import.meta.dirname, 'night-agent.mjs')} {promptFile} ${project.folder}`;
  const plan = ['plan', '--label', 'ready', '--executor', executor, '--verify', 'node --test', '--no-review'];
  return {
    ...{ forge, model, project, repository },
    /** Without flags it lands on `main`. Pass `--pr` or `--pr-per-item` for pull requests. */
    start: (...flags: readonly string[]) => project.start([...plan, '--run', '--yes', '--agents', '1', ...flags]),
    startBoard: () => startBoard(project, [], { cwd: repository.top }),
  };
}
