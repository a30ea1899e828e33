package clients

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"coterie/conformance/cluster"
)

// TestJetcd runs jetcd/src/main/java/conformance/Failover.java, and kills the leader when that program asks for it.
func TestJetcd(t *testing.T) {
	build := cluster.Setting("JETCD")
	libraries, err := os.ReadFile(filepath.Join(build, "classpath"))
	require.NoError(t, err)
	cluster.EachStore(t, func(t *testing.T, store cluster.Store) {
		c := startSecured(t, store)
		leader := c.Leader()
		java := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1",
			"-cp", fmt.Sprintf("%s/classes:%s", build, libraries), "conformance.Failover",
			cluster.Setting("CERTS"), leader.URL(), c.Next(leader).URL(), c.Next(c.Next(leader)).URL())
		java.Stderr = t.Output()
		stdin, err := java.StdinPipe()
		require.NoError(t, err)
		stdout, err := java.StdoutPipe()
		require.NoError(t, err)
		require.NoError(t, java.Start())
		request, _ := bufio.NewReader(stdout).ReadString('\n') // If the program has failed, Wait reports that.
		leader.Kill()
		stdin.Close()
		require.NoError(t, java.Wait())
		require.Equal(t, "kill the leader\n", request)
		t.Attr("result", "lease, lock, election, transactions, watch and permissions")
	})
}
