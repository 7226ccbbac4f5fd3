/** A repository with a scripted planner and coding agent, for tests of planning and steering. */
import { openProject } from '../process/harness.ts';
import { TestRepository } from '../worktree/repository.ts';

/** Words in the goal or the revision choose what it does. */
const PLANNER = `import { readFileSync, writeFileSync } from 'node:fs';
const message = readFileSync(process.argv[2], 'utf8');
writeFileSync(import.meta.dirname + '/planner-message', message);
const task = (id, title, dependsOn = []) =>
  ({ id, title, prompt: 'Write ' + id + '.', acceptance: [id + ' exists'], dependsOn, files: [id + '.txt'] });
const tasks = [task('parser', 'Parse <b>dates</b>'), task('docs', 'Document them', ['parser'])];
if (message.includes('add a changelog')) tasks.push(task('changelog', 'Add a changelog'));
if (message.includes('think forever')) {
  writeFileSync(import.meta.dirname + '/planner-pid', String(process.pid));
  console.log('reading <i>the repository</i>');
  setInterval(() => undefined, 1000);
} else if (message.includes('be curious')) {
  const asks = message.includes('may first ask') && !message.includes('answers: ');
  const summary = { title: 'Dates', criteria: [{ id: 'parses', text: 'It parses.' }], assumptions: ['Times are in UTC.'] };
  console.log(JSON.stringify(asks ? { questions: ['Which <b>format</b>?', 'Which zone?'], tasks: [] } : { ...summary, tasks }));
} else console.log(message.includes('talk nonsense') ? 'no idea' : JSON.stringify({ tasks }));
`;

/** Writes its prompt to a file of its task. While the file `hold` exists, it waits first. */
const AGENT = `import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
console.log('working');
while (existsSync(import.meta.dirname + '/hold')) await delay(20);
appendFileSync(basename(process.cwd()) + '.txt', readFileSync(process.argv[2]));
`;

export function openGoalSetting() {
  const repository = TestRepository.withFiles({ Makefile: 'test:\n\t@true\n' });
  const project = openProject();
  const executorOf = (name: string, script: string) =>
    `exec: node ${project.write(name, script)} {promptFile}` as const;
  return {
    project,
    repository,
    planner: executorOf('planner.mjs', PLANNER),
    executor: executorOf('agent.mjs', AGENT),
    /** Whether a planner that was told to "think forever" is running. */
    isPlanning(): boolean {
      const pid = Number(project.read('planner-pid'));
      try {
        return pid > 0 && process.kill(pid, 0);
      } catch {
        return false;
      }
    },
  };
}
