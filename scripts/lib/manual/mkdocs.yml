# The settings of the site. build_site.py adds the navigation and the directories.
site_name: oncesink
strict: true

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  # The site must work without a network, so it uses the system's fonts.
  font: false
  features: [navigation.footer, search.highlight]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: { icon: material/weather-sunny, name: Switch to light mode }

extra_css: [assets/manual.css]

extra:
  # Unless a script has this name, the offline plugin makes each page download one.
  polyfills: [assets/iframe-worker.js]

plugins:
  - search:
      separator: '[\s\-,:=\[\]()"/]+'
  - offline

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      title: On this page
      # This gives each heading the anchor that it has on GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
