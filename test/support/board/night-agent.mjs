// Plays the planner, the coders and the tester of the night in night.ts. Its arguments are the prompt's file and the project's directory.
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

const [file, here] = process.argv.slice(2);
const { AGENT_NAME: agent, RAFT_REVIEW_ID: review, TASK_ID: task = 'plan' } = process.env;
const prompt = readFileSync(file, 'utf8');
const issues = JSON.parse(readFileSync(join(here, 'issues.json'), 'utf8'));
const idOf = ({ number }) => `item-${number}`;
const verdict = (answer) => console.log(`VERDICT ${review}: ${JSON.stringify(answer)}`);

function plan() {
  const criteria = issues.map((issue) => ({
    ...{ id: idOf(issue), text: issue.title, item: true },
    ...{ coveredBy: [issue.task ?? []].flat(), outcome: issue.outcome },
  }));
  const tasks = [...new Set(issues.flatMap((issue) => issue.task ?? []))].map((id) => ({ id, prompt: `Do ${id}.` }));
  console.log(JSON.stringify({ title: 'Issues of the shop', criteria, tasks }));
}

/** An item is done if it has a module, unless that is marked as faulty. For any other, the claim holds. */
function check() {
  const items = prompt.match(/(?<=^item: ).*/gm).map((line) => JSON.parse(line));
  const criteria = items.map(({ claim, id }) => {
    const { evidence, fault } = issues.find((issue) => idOf(issue) === id);
    const source = existsSync(`src/${id}.mjs`) ? readFileSync(`src/${id}.mjs`, 'utf8') : undefined;
    if (source?.includes('faulty')) return { id, status: 'unmet', evidence: fault };
    if (source === undefined && fault) return { id, status: 'unmet', evidence: fault };
    return { id, status: 'met', evidence, outcome: { is: source === undefined ? claim.is : 'done' } };
  });
  verdict({ criteria });
}

async function code() {
  const isFollowUp = task.includes('follow-up');
  const isAbout = (id) => task.startsWith(`${id}-`) || prompt.includes(`only about ${id}.`);
  const own = issues.filter((issue) => (isFollowUp ? isAbout(idOf(issue)) : issue.task === task));
  while (existsSync(join(here, `hold-${task}`))) await setTimeout(50);
  for (const folder of ['src', 'test']) mkdirSync(folder, { recursive: true });
  for (const issue of own) {
    const [id, name] = [idOf(issue), issue.title.toLowerCase()];
    const remark = isFollowUp ? task : issue.fault ? 'faulty' : name;
    appendFileSync(`src/${id}.mjs`, `// ${remark}\n`);
    const imports = `import { test } from 'node:test';\n`;
    writeFileSync(`test/${id}.test.mjs`, `${imports}test('${name}', () => import('../src/${id}.mjs'));\n`);
  }
  console.log(`DONE\nCOMMIT: Add ${own.map(({ title }) => title.toLowerCase()).join(' and ')}`);
}

writeFileSync(join(here, `prompt-${task}`), prompt);
if (agent === 'divider') await import('../runs/divider.mjs');
else if (task === 'plan') plan();
else if (task.startsWith('replan')) console.log(JSON.stringify({ summary: 'I have no repair.', tasks: [] }));
else if (task.startsWith('check')) check();
else await code();
