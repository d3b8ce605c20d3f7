//! Orders things that refer to each other.

/// Returns the strongly connected components of a graph whose nodes are `0..count`. Each component comes after those
/// that it refers to, and otherwise they keep their order. This is Tarjan's algorithm, without recursion.
pub fn components<Targets: Iterator<Item = usize>>(
    count: usize,
    targets: impl Fn(usize) -> Targets,
) -> Vec<Vec<usize>> {
    const FINISHED: usize = usize::MAX;
    // For each visited node, this has the lowest position in `open` that it reaches.
    let mut lowest: Vec<Option<usize>> = vec![None; count];
    let (mut open, mut path, mut components) = (vec![], vec![], vec![]);
    for root in 0..count {
        let mut next = lowest[root].is_none().then_some(root);
        loop {
            if let Some(node) = next.take() {
                lowest[node] = Some(open.len());
                path.push((node, open.len(), targets(node).peekable()));
                open.push(node);
            }
            let Some((node, position, rest)) = path.last_mut() else { break };
            match rest.peek().copied() {
                Some(target) if lowest[target].is_none() => next = Some(target),
                Some(target) => {
                    lowest[*node] = lowest[*node].min(lowest[target]);
                    rest.next();
                }
                None => {
                    if lowest[*node] == Some(*position) {
                        let mut component: Vec<usize> = open.drain(*position..).collect();
                        component.iter().for_each(|member| lowest[*member] = Some(FINISHED));
                        component.sort_unstable();
                        components.push(component);
                    }
                    path.pop();
                }
            }
        }
    }
    components
}
