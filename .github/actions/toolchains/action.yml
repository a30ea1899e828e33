name: Toolchains
description: Installs the Python, JDK, Maven and GCC that the tests need. micromamba must be on the PATH.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v5
      with:
        python-version: "3.15"
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: "25"
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: "3.10.3"
    - name: Install GCC 16
      shell: bash
      run: |
        micromamba create -y -q -p /opt/gcc --override-channels -c conda-forge gcc=16
        echo /opt/gcc/bin >> "$GITHUB_PATH"
