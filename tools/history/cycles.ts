/** Finds the cycles of a directed graph with Tarjan's algorithm, without recursion. */

interface Visit<Node> {
  readonly node: Node;
  readonly index: number;
  readonly successors: Iterator<Node>;
  low: number;
  onStack: boolean;
}

/** The strongly connected components with more than one node. */
export function cyclesOf<Node>(edges: ReadonlyMap<Node, ReadonlySet<Node>>): Node[][] {
  const visits = new Map<Node, Visit<Node>>();
  const stack: Visit<Node>[] = [];
  const path: Visit<Node>[] = [];
  const cycles: Node[][] = [];
  const enter = (node: Node): void => {
    const index = visits.size;
    const successors = (edges.get(node) ?? new Set<Node>()).values();
    const visit = { node, index, successors, low: index, onStack: true };
    visits.set(node, visit);
    stack.push(visit);
    path.push(visit);
  };
  const leave = (visit: Visit<Node>): void => {
    path.pop();
    const parent = path.at(-1);
    if (parent !== undefined) parent.low = Math.min(parent.low, visit.low);
    if (visit.low !== visit.index) return;
    const component = stack.splice(stack.lastIndexOf(visit));
    for (const member of component) member.onStack = false;
    if (component.length > 1) cycles.push(component.map(({ node }) => node));
  };
  for (const root of edges.keys()) {
    if (!visits.has(root)) enter(root);
    for (let visit = path.at(-1); visit !== undefined; visit = path.at(-1)) {
      const next = visit.successors.next();
      const known = next.done === true ? undefined : visits.get(next.value);
      if (next.done === true) leave(visit);
      else if (known === undefined) enter(next.value);
      else if (known.onStack) visit.low = Math.min(visit.low, known.index);
    }
  }
  return cycles;
}
