// Divides a numbered diff as a model would: a changed line belongs to the first item that it or its file names.
import { readFileSync } from 'node:fs';

const prompt = readFileSync(process.argv[2], 'utf8');
const numbers = new Map();
let file = '';
for (const line of prompt.split('\n')) {
  if (line.startsWith('### ')) file = line;
  const [, number] = /^(\d+) [-+*]/.exec(line) ?? [];
  const [item = ''] = /item-\d+/.exec(`${line} ${file}`) ?? [];
  if (number !== undefined) numbers.set(item, [...(numbers.get(item) ?? []), number]);
}
const commits = [...numbers].map(([item, lines]) => ({
  message: `Do ${item || 'the rest'}`,
  items: item ? [item] : [],
  lines: lines.join(),
}));
console.log(`VERDICT ${process.env.RAFT_REVIEW_ID}: ${JSON.stringify({ commits })}`);
