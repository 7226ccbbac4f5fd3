/** Nights on labelled issues, with real processes, a scripted agent and the mock of GitHub. */
import { expect } from 'vitest';
import { FollowedProject } from './followed-project.ts';

/**
 * Plans a task for each issue, in order. A coder writes the file of its item, adds a line to the changelog, and runs the line
 * `do: SCRIPT` of its issue or of a follow-up. A repair keeps both sides of a conflict. An issue that says "Ask" stays open.
 * If the first says "Together", one task does all, and its coder divides the files as `commits.json` says.
 */
const AGENT = String.raw`const fs = require('fs'), { execSync } = require('child_process'), [here, file] = process.argv.slice(2);
  const prompt = fs.readFileSync(file, 'utf8'), { RAFT_REVIEW_ID: review, TASK_ID: task = 'plan' } = process.env;
  const issue = (id) => (prompt.split('## ' + id + ':')[1] ?? '').split('## ')[0];
  const run = (text) => execSync(/do: (.*?) end\b/.exec(text)?.[1] ?? 'true');
  fs.appendFileSync(here + '/calls', task + '\n');
  if (process.env.AGENT_NAME === 'divider') console.log('VERDICT ' + review + ': ' + fs.readFileSync(here + '/commits.json'));
  else if (process.env.AGENT_NAME === 'writer') {
    const text = /Add item-\d+/.exec(prompt) + ' with https://ann:' + 'secret'.repeat(2) + '@example.test';
    if (prompt.includes('Silent')) process.exit(1);
    console.log('VERDICT ' + review + ': ' + JSON.stringify({ answers: [{ line: 1, text }], ticks: [2, 3] }));
  } else if (task === 'all') run(issue('item-101')), console.log('DONE');
  else if (task === 'plan' && issue('item-101').includes('Together')) {
    const criteria = [...new Set(prompt.match(/(?<=## )item-\d+/g))].map((id) => ({ id, text: id, item: true, coveredBy: ['all'] }));
    console.log(JSON.stringify({ criteria, tasks: [{ id: 'all', prompt: 'Do it.' }] }));
  } else if (task === 'plan') {
    const ids = [...new Set([...prompt.matchAll(/## (item-\d+): /g)].map(([, id]) => id))];
    const todo = ids.filter((id) => !issue(id).includes('Ask'));
    const open = { coveredBy: [], outcome: { is: 'open', reason: 'How many days?' } };
    const criteria = ids.map((id) => ({ id, text: id, item: true, ...(todo.includes(id) ? { coveredBy: ['do-' + id] } : open) }));
    const tasks = todo.map((id, at) => ({ id: 'do-' + id, prompt: 'Do it.', dependsOn: at ? ['do-' + todo[at - 1]] : [] }));
    console.log(JSON.stringify({ criteria, tasks }));
  } else if (task.startsWith('check')) {
    const items = prompt.match(/(?<=^item: ).*/gm).map((line) => JSON.parse(line));
    const criteria = items.map(({ id, claim }) => ({ id, status: 'met', evidence: 'ran ls', outcome: { is: fs.existsSync(id) ? 'done' : claim.is } }));
    console.log('VERDICT ' + review + ': ' + JSON.stringify({ criteria }));
  } else if (task.startsWith('repair') || /^do-.*follow-up/.test(task)) {
    for (const path of execSync('git diff --name-only --diff-filter=U').toString().match(/.+/g) ?? [])
      fs.writeFileSync(path, fs.readFileSync(path, 'utf8').replace(/^\|{7}[^]*?^(?==)/gm, '').replace(/^[<=>]{7}.*\n/gm, ''));
    run(/^task: .*/m.exec(prompt)[0]);
    console.log('[1] changed: As asked.\nDONE');
  } else {
    const [, id] = /^items: .*?(item-\d+)/m.exec(prompt);
    if (issue(id).includes('Block') && !prompt.includes('Go on')) console.log('BLOCKED: May I?'), process.exit();
    fs.writeFileSync(id, task);
    fs.appendFileSync('CHANGELOG.md', '\n- ' + id + '\n  (new)\n');
    run(issue(id));
    console.log('DONE\nCOMMIT: Add ' + id + '\n\nIt was missing, @eve.');
  }`;

/** A file that says "needs NAME" fails `verify` without the file NAME. */
const VERIFY = `for name in $(cat item-* 2>/dev/null | sed -n 's/.*needs //p'); do test -e $name || exit 1; done`;

/** A project with the issues #101 and up, which have these `bodies`. */
export async function nights(bodies: readonly string[], delivery = '--pr-per-item') {
  const files = { 'CHANGELOG.md': '# Changes\n\n- first\n', 'rate.txt': 'one\n' };
  const it = await FollowedProject.open({ files, host: 'git.example.test' });
  const { model, project } = it;
  model.issues.push(...bodies.map((body, at) => ({ number: 101 + at, body })));
  model.permissions.me = 'write';
  const executor = `exec: node ${project.write('agent.cjs', AGENT)} ${project.folder} {promptFile}`;
  const flags = ['--label', 'ready', '--executor', executor, '--verify', VERIFY, '--no-review', '--force', '--run'];
  const plan = (...more: readonly string[]) => ['plan', ...flags, '--yes', '--agents', '1', delivery, ...more];
  const pullOf = (number: number) => model.pulls.findLast(({ body }) => body.includes(`#${number} |`));
  return {
    ...{ it, model, plan, project, pullOf },
    night: (...more: readonly string[]) => project.run(plan(...more)),
    /** For each open pull request, the issues that it closes and the files that it changes. */
    listOpen: () =>
      model.pulls
        .filter(({ state }) => state === 'OPEN')
        .map(({ body, branch }) =>
          [body.match(/(?<=Closes )#\d+/g), model.git('diff', '--name-only', `main...${branch}`).split('\n')]
            .flat()
            .join(' ')
            .trim(),
        ),
    async followUp(name: string, text: string) {
      const { stderr, stdout } = await project.run(['task', 'follow-up', name, text, '--json']);
      expect(stdout, stderr).toContain('runId');
      return project.run(['runs', 'watch', JSON.parse(stdout).runId]);
    },
  };
}
