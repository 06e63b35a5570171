# Pages are read in a terminal and as HTML. Lines of tables cannot be broken.
config:
  MD013: false
  # One paragraph in a table cell can need a line break, and a case in a list an anchor.
  MD033: { allowed_elements: [a, br] }
  MD024: { siblings_only: true }
  MD040: false
  MD038: false
  MD060: false
globs: ['*.md', 'docs/**/*.md', 'packaging/**/*.md']
ignores: [node_modules, dist, .cache]
