import type { PlanningRequest, Proposal } from 'skein';

// The first word of the goal selects the skills, and the rest is the name to pass: "greet Ada".
export default function plan({ goal, skills, experience }: PlanningRequest): Proposal {
  const [verb = '', ...rest] = goal.split(' ');
  const failureRate = (name: string): number => {
    const { failures = {}, steps = 1 } = experience.find(({ skill }) => skill === name) ?? {};
    return Object.values(failures).reduce((sum, count) => sum + count, 0) / steps;
  };
  const [best] = skills
    .filter(({ description }) => description.toLowerCase().startsWith(verb.toLowerCase()))
    .sort((one, other) => failureRate(one.name) - failureRate(other.name));
  if (!best) throw new Error(`no skill can ${verb}`);
  const steps = [{ id: 'call', skill: best.name, input: '${input}' }];
  return { kind: 'plan', plan: { plan: verb, input: { name: rest.join(' ') }, steps } };
}
