import { readFileSync } from 'node:fs';
import { BacklogProject } from './backlog.ts';

const DIVIDER = readFileSync(new URL('divider.mjs', import.meta.url), 'utf8');
const NUMBERS = [1, 2, 3, 4];
const PLAN = {
  criteria: NUMBERS.map((number) => ({ id: `item-${number}`, text: 'A title', item: true, coveredBy: ['fixes'] })),
  tasks: [{ id: 'fixes', prompt: 'Do all.' }],
};
const REPAIR = { summary: 'It is half done.', tasks: [{ id: 'repair', title: 'Repair', prompt: 'Finish it.' }] };

/** While the file `strict` exists, the tester finds item-2 unmet until it has been repaired. */
const TESTER = `const isUnmet = (id) => id === "item-2" && fs.existsSync(process.argv[1]) && !fs.existsSync("item-2.fix");
  const criteria = [${NUMBERS}].map((n) => "item-" + n).map((id) => ({ id, status: isUnmet(id) ? "unmet" : "met", evidence: "ran ls" }));
  console.log("VERDICT " + process.env.RAFT_REVIEW_ID + ": " + JSON.stringify({ criteria }))`;

const AGENT = `: \${TASK_ID:=plan}
  [ "$AGENT_NAME" != divider ] || exec node "$here/divider.mjs" "$1"
  case $TASK_ID in
    plan) echo '${JSON.stringify(PLAN)}' ;;
    replan*) echo '${JSON.stringify(REPAIR)}' ;;
    check*) node -e '${TESTER}' "$here/strict" ;;
    repair) echo x >item-2.fix; printf '%s\\n' DONE 'COMMIT: fix: finish it' ;;
    fixes) for n in 1 2; do echo "test $n" >item-$n.test; done
      changed=$(sed 's/ old$/ new/' list); echo "$changed" >list
      for n in 3 4; do echo $n >item-$n; done
      printf '%s\\n' DONE 'COMMIT: fix: do all' ;;
  esac`;

/** A backlog whose one task has four items, of which two change one file. */
export function backlogOf() {
  const backlog = new BacklogProject(NUMBERS.map((number) => ({ number, title: `Wish ${number}` })));
  const { project, repository } = backlog;
  repository.commit({ list: `item-1 old\n${'kept\n'.repeat(9)}item-2 old\n` });
  repository.git('push', '--quiet', 'origin', 'main');
  project.write('divider.mjs', DIVIDER);
  const plan = ['plan', '--label', 'ready', '--executor', backlog.agent(AGENT), '--verify', 'true', '--no-review'];
  const run = () => backlog.command(...plan, '--run', '--yes', '--agents', '1');
  return { project, repository, run };
}
