// Divides a numbered diff as a model would: a changed line belongs to the first item that it or its file names.
import { readFileSync } from 'node:fs';

const prompt = readFileSync(process.argv[2], 'utf8');
const numbers = new Map();
let file = '';
for (const line of prompt.split('\n')) {
  if (line.startsWith('### ')) file = line;
  const [, number] = /^(\d+) [-+*]/.exec(line) ?? [];
  const [items = ''] = /item-\d+(?:\+item-\d+)*/.exec(`${line} ${file}`) ?? [];
  if (number !== undefined) numbers.set(items, [...(numbers.get(items) ?? []), number]);
}
const commits = [...numbers].map(([items, lines]) => ({
  message: `Do ${items || 'the rest'}`,
  items: items.match(/item-\d+/g) ?? [],
  lines: lines.join(),
}));
console.log(`VERDICT ${process.env.RAFT_REVIEW_ID}: ${JSON.stringify({ commits })}`);
